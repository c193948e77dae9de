package each

import (
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
)

// doubts returns the doubts about the item's values.
func (it item) doubts() []doubt.Doubt {
	if it.suspicion == nil {
		return nil
	}
	return it.suspicion.Doubts
}

// rerunDoubts returns the doubts that hold back an item which has run under exactly its key.
func (it item) rerunDoubts() []doubt.Doubt {
	return slices.DeleteFunc(slices.Clone(it.doubts()), func(d doubt.Doubt) bool { return d.Key != "" })
}

// heldBack is the outcome of an item that would run without the doubts. It is pending if there are none.
// own is its record, or zero.
func heldBack(doubts []doubt.Doubt, own *idem.Record) itemOutcome {
	if len(doubts) == 0 {
		return itemOutcome{}
	}
	o := notRun("", own)
	o.Detail.doubts = doubts
	return o
}

// addDoubted keeps an item that its doubts hold back for reportDoubted. Only a look-up has that
// outcome, so the calls are not concurrent.
func (d *dispatcher) addDoubted(it item, doubts []doubt.Doubt) {
	if d.list.file == nil { // a pipe may never end, and a user cannot look up its lines
		d.report.warn(fmt.Sprintf("%q is held back", d.key(it)))
	}
	standing := *it.suspicion
	standing.Doubts = doubts
	if err := d.doubted.add(item{id: it.id, number: it.number, suspicion: &standing}); err != nil {
		d.stop(err)
	}
}

// reportDoubted explains why items were held back. It follows the last item, because the advice
// depends on whether a cleaned key is done by then.
func (d *dispatcher) reportDoubted() {
	var (
		report  doubt.Report
		count   int
		keyLost bool
	)
	j := judge{invocation: d.invocation}
	for it, err := range d.doubted.all() {
		if err == nil {
			err = j.uphold(it, &report)
		}
		if err != nil {
			d.report.warn("items are held back, but their doubts could not be examined: " + err.Error())
			return
		}
		count++
		keyLost = keyLost || slices.ContainsFunc(it.doubts(), hidesKey)
	}
	if count == 0 {
		return
	}
	if keyLost {
		d.ledger.KeepScope()
	}
	lines := []string{human.Plural(count, "item") + " did not run because of a doubt about a value:"}
	for _, message := range report.Messages() {
		lines = append(lines, "  "+render.Printable(message))
	}
	d.report.print(func(a *app.App) { a.Warn("%s", strings.Join(lines, "\n")) })
}

// hidesKey reports whether no cleaning restores the key, so that its item may be any of the scope.
func hidesKey(d doubt.Doubt) bool {
	return d.Key != "" && (d.Kind == doubt.CellError || d.Kind == doubt.Rounded)
}
