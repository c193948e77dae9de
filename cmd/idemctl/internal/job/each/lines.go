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

// lines yields the items of a plain list.
func (l *list) lines(from io.Reader, yield func(item, error) bool) {
	for line, err := range items.Read(from, l.null) {
		if err != nil {
			yield(item{}, err)
			return
		}
		if !l.itemsOfLine(line, yield) {
			return
		}
	}
}

// countLines counts the lines of a regular file. The batch reports a malformed one when it gets there.
func (l *list) countLines(file io.Reader) {
	for _, err := range items.Read(file, l.null) {
		l.checked++
		if err != nil {
			return
		}
	}
}

// loadOther reads a list after the first.
func (l *list) loadOther(from io.Reader, name string) error {
	var all []string
	doubted := map[string][]doubt.Doubt{}
	for line, err := range items.Read(from, l.null) {
		if err != nil {
			return fmt.Errorf("--file %s: %w", name, err)
		}
		all = append(all, line.Text)
		if doubts := l.doubtsOf(line, len(l.others)+1, name); len(doubts) > 0 {
			doubted[line.Text] = append(doubted[line.Text], doubts...)
		}
	}
	l.others, l.otherDoubts = append(l.others, all), append(l.otherDoubts, doubted)
	return nil
}

// doubtsOf returns the doubts about a line of the list with the given index. They name its file,
// unless that is "".
func (l *list) doubtsOf(line items.Line, index int, file string) (doubts []doubt.Doubt) {
	asIs := l.review.report.AsIs
	if !l.null {
		doubts = line.Doubts(asIs)
	}
	doubts = append(doubts, items.CodeDoubts(line.Number, line.Text, index, l.command.pastes, asIs)...)
	for i := range doubts {
		if file != "" {
			doubts[i].Cause = fmt.Sprintf("in --file %s, %s", file, doubts[i].Cause)
		}
	}
	return doubts
}

// itemsOfLine yields a line of the first list, or its combinations with the other lists. It reports
// whether yield wants more.
func (l *list) itemsOfLine(line items.Line, yield func(item, error) bool) bool {
	doubts := l.doubtsOf(line, 0, l.firstName)
	if l.others == nil {
		it := item{id: idem.IDFor(line.Text), text: line.Text}
		if len(doubts) > 0 {
			it.suspicion = &items.Suspicion{Doubts: doubts, CleanID: idem.IDFor(doubt.Clean(line.Text))}
		}
		return yield(it, nil)
	}
	for values := range items.Combine([]string{line.Text}, l.others) {
		it := item{id: items.CombinedID(values), text: strings.Join(values, " "), values: values}
		it.suspicion = l.suspectCombination(values, doubts)
		if !yield(it, nil) {
			return false
		}
	}
	return true
}

// suspectCombination adds the doubts about the other values to those about the first. It returns
// nil if there are none.
func (l *list) suspectCombination(values []string, doubts []doubt.Doubt) *items.Suspicion {
	for i, value := range values[1:] {
		doubts = append(slices.Clip(doubts), l.otherDoubts[i][value]...)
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
