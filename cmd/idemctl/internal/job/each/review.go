package each

import (
	"cmp"
	"context"
	"fmt"
	"iter"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/schedule/idset"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

// review collects the doubts that reject a list. Most stand as they are found. Those about the
// encoding, and in a call that marks those about a value, depend on the records of the scope, so
// their items are held until the store is open.
type review struct {
	report doubt.Report
	held   sortedList // in the order of the list
	count  int64      // of the held items
}

// hold keeps an item for judgeHeld, if it is suspect.
func (r *review) hold(it item) error {
	if it.suspicion == nil {
		return nil
	}
	r.count++
	it.number = r.count
	return r.held.add(it)
}

// err returns the error for the doubts so far and for what has ended the list, if either exists.
// The doubts come first, because they may be the cause.
func (r *review) err(ended error) error {
	switch doubts := r.report.Err(); {
	case doubts == nil:
		return ended
	case ended == nil:
		return fmt.Errorf("%w: %w", items.ErrInvalid, doubts)
	default:
		return fmt.Errorf("%w; %w", doubts, ended)
	}
}

// judgeHeld rejects the call if a doubt about a held item stands.
func judgeHeld(ctx context.Context, v *invocation) error {
	r, j := &v.list.review, judge{invocation: v}
	seen := 0
	for it, err := range r.held.all() {
		if seen++; err == nil && seen == ledger.IndexAfter {
			err = j.scan(ctx)
		}
		if err := cmp.Or(context.Cause(ctx), err); err != nil {
			return err
		}
		if err := j.decide(it); err != nil {
			return err
		}
	}
	if err := r.err(nil); err != nil {
		return v.reject(ctx, err)
	}
	return nil
}

// judged yields the items of the batch, and ends with an error at the first that shows a doubt
// about the table. That concerns only a pipe, because a file has been judged before.
func judged(v *invocation) iter.Seq2[item, error] {
	r, j := &v.list.review, judge{invocation: v}
	return func(yield func(item, error) bool) {
		for it, err := range v.list.itemsOf(v.list.from) {
			if err == nil && it.suspicion != nil && it.suspicion.UTF8Key != "" && v.list.checked == 0 {
				err = j.decide(it)
			}
			if err = r.err(err); !yield(it, err) || err != nil {
				return
			}
		}
		if err := r.err(nil); err != nil { // about a row that was skipped
			yield(item{}, err)
		}
	}
}

// judge compares suspect items with the records of the scope.
type judge struct {
	*invocation
	holders *idset.Set // the ids that isDone finds; nil until a scan is cheaper than reads
}

// decide reports the doubts about a suspect item that reject the list, unless its record excuses them.
func (j *judge) decide(it item) error {
	done, err := j.isDone(it.id)
	if err != nil {
		return err
	}
	if done && j.flags.marks() {
		return j.excuse(it)
	}
	s, report := it.suspicion, &j.list.review.report
	if !done && s.UTF8Key != "" {
		garbled, err := j.isDone(idem.IDFor(s.UTF8Key))
		if err != nil {
			return err
		}
		if garbled { // that explains any other doubt
			report.Add(doubt.OfEncoding(s.Line, it.text, s.UTF8Key, j.flags.encoding))
			return nil
		}
	}
	if !j.flags.marks() {
		return nil
	}
	return j.uphold(it, report)
}

// uphold reports the doubts about the values of an item that is not done.
func (j *judge) uphold(it item, to *doubt.Report) (err error) {
	repeats := false
	if id := it.suspicion.CleanID; id != it.id {
		repeats, err = j.isDone(id)
	}
	for _, d := range it.suspicion.Doubts {
		d.Repeats = repeats && d.Key != ""
		if !j.flags.marks() && d.Key != "" {
			d.Fix += " only there, because cleaning a key that is done would run it again"
		}
		to.Add(d)
	}
	return err
}

// excuse accepts the key of an item that is done, and its other cells unless a command gets them.
func (j *judge) excuse(it item) error {
	report := &j.list.review.report
	for _, d := range it.suspicion.Doubts {
		if d.Key != "" {
			report.Done(d)
			continue
		}
		reruns, err := j.reruns(it)
		if err != nil {
			return err
		}
		if reruns {
			report.Add(d)
		}
	}
	return nil
}

// reruns reports whether a flag makes a row run although it has a record, with cells that no
// finished command has received.
func (j *judge) reruns(it item) (bool, error) {
	onChange := j.flags.OnChange == job.RerunChange
	onInterrupted := j.flags.OnInterrupted == job.RerunInterrupted
	if !onChange && !onInterrupted {
		return false, nil
	}
	rec, err := j.ledger.HolderWhileOpen(it.id)
	if rec == nil {
		return true, err
	}
	if !job.Finished(rec) {
		return onInterrupted, nil
	}
	changed, err := j.predictor().differs(j.starting, rowInput(it), rec)
	return onChange && changed, err
}

// isDone reports whether an id has a record that keeps its item from running. An interrupted one
// counts, because its work may be done.
func (j *judge) isDone(id string) (bool, error) {
	switch {
	case j.store == nil:
		return false, nil
	case j.holders != nil:
		return j.holders.Has(id), nil
	}
	rec, err := j.ledger.HolderWhileOpen(id)
	return rec != nil, err
}

func (j *judge) scan(ctx context.Context) error {
	if j.store == nil {
		return nil
	}
	j.holders = &idset.Set{}
	return j.ledger.ScanHolders(ctx, func(rec *idem.Record) error {
		j.holders.Add(rec.Key.ID)
		return nil
	})
}
