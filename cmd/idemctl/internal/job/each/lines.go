package each

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
)

// lines yields the items of a plain list. Those that checkLines has seen have no suspicion.
func (l *list) lines(from io.Reader, yield func(item, error) bool) {
	var n int64
	for line, err := range items.Read(from, l.null) {
		if err != nil {
			yield(item{}, err)
			return
		}
		n++
		if !l.itemsOfLine(line, n > l.checked, yield) {
			return
		}
	}
}

// checkLines counts the lines of a regular file, and holds its suspect items for review. The batch
// reports a malformed line when it gets there.
func (l *list) checkLines(file io.Reader) (held error) {
	hold := func(it item, _ error) bool {
		held = l.review.hold(it)
		return held == nil
	}
	for line, err := range items.Read(file, l.null) {
		l.checked++
		suspect := err == nil && len(l.doubtsOf(line, l.firstName))+len(l.otherDoubts) > 0
		if suspect && !l.itemsOfLine(line, true, hold) {
			break
		}
	}
	return held
}

// loadOther reads a list after the first.
func (l *list) loadOther(from io.Reader, name string) error {
	var all []string
	for line, err := range items.Read(from, l.null) {
		if err != nil {
			return fmt.Errorf("--file %s: %w", name, err)
		}
		all = append(all, line.Text)
		if doubts := l.doubtsOf(line, name); len(doubts) > 0 {
			l.otherDoubts[line.Text] = append(l.otherDoubts[line.Text], doubts...)
		}
	}
	l.others = append(l.others, all)
	return nil
}

// doubtsOf returns the doubts about a line. They name its file, unless that is "".
func (l *list) doubtsOf(line items.Line, file string) []doubt.Doubt {
	if l.null {
		return nil
	}
	doubts := line.Doubts(l.review.report.AsIs)
	for i := range doubts {
		if file != "" {
			doubts[i].Cause = fmt.Sprintf("in --file %s, %s", file, doubts[i].Cause)
		}
	}
	return doubts
}

// itemsOfLine yields a line of the first list, or its combinations with the other lists. It reports
// whether yield wants more.
func (l *list) itemsOfLine(line items.Line, examine bool, yield func(item, error) bool) bool {
	var doubts []doubt.Doubt
	if examine {
		doubts = l.doubtsOf(line, l.firstName)
	}
	if l.others == nil {
		it := item{id: idem.IDFor(line.Text), text: line.Text}
		if len(doubts) > 0 {
			it.suspicion = &items.Suspicion{Doubts: doubts, CleanID: idem.IDFor(doubt.Clean(line.Text))}
		}
		return yield(it, nil)
	}
	for values := range items.Combine([]string{line.Text}, l.others) {
		it := item{id: items.CombinedID(values), text: strings.Join(values, " "), values: values}
		if examine {
			it.suspicion = l.suspectCombination(values, doubts)
		}
		if !yield(it, nil) {
			return false
		}
	}
	return true
}

// suspectCombination adds the doubts about the other values to those about the first. It returns
// nil if there are none.
func (l *list) suspectCombination(values []string, doubts []doubt.Doubt) *items.Suspicion {
	for _, value := range values[1:] {
		doubts = append(slices.Clip(doubts), l.otherDoubts[value]...)
	}
	if len(doubts) == 0 {
		return nil
	}
	clean := make([]string, len(values))
	for i, value := range values {
		clean[i] = doubt.Clean(value)
	}
	return &items.Suspicion{Doubts: doubts, CleanID: items.CombinedID(clean)}
}
