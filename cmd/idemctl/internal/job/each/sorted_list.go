package each

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/items"
	"github.com/idembolt/idem/internal/platform/disk"
)

const (
	// runBytes is about how much memory the items take that are sorted together.
	runBytes = 8 << 20
	// itemOverhead is what an item takes in memory in addition to its text.
	itemOverhead = 200
)

// sortedList holds a list of any length in little memory, and returns it in another order. A long
// list goes to a temporary file, as sorted runs.
type sortedList struct {
	compare func(x, y item) int

	recent      []item
	recentBytes int

	file    *os.File // nil until the first run
	written int64
	runs    []writtenRun
}

type writtenRun struct {
	from  *io.SectionReader
	items int
}

// size is about how much memory an item takes.
func (it item) size() int {
	n := itemOverhead + len(it.text)
	for _, value := range it.values {
		n += len(value)
	}
	for _, column := range it.columns {
		n += len(column.Name) + len(column.Data)
	}
	if it.suspicion != nil {
		n += 2 * itemOverhead * (1 + len(it.suspicion.Doubts))
	}
	return n
}

func (s *sortedList) add(it item) error {
	s.recent = append(s.recent, it)
	s.recentBytes += it.size()
	if s.recentBytes < runBytes {
		return nil
	}
	if err := s.writeRun(); err != nil {
		return fmt.Errorf("write the list to a temporary file (set TMPDIR to use another directory): %w", err)
	}
	return nil
}

func (s *sortedList) writeRun() (err error) {
	if s.file == nil {
		s.file, err = disk.CreateUnlinked("", "idemctl-list-")
		if err != nil {
			return err
		}
	}
	slices.SortFunc(s.recent, s.compare)
	var run []byte
	for _, it := range s.recent {
		run = appendItem(run, it)
	}
	_, err = s.file.Write(run)
	s.runs = append(s.runs, writtenRun{io.NewSectionReader(s.file, s.written, int64(len(run))), len(s.recent)})
	s.written += int64(len(run))
	s.recent, s.recentBytes = s.recent[:0], 0
	return err
}

func (s *sortedList) close() {
	if s.file != nil {
		_ = s.file.Close()
	}
}

// runCursor is a position in a run.
type runCursor struct {
	item
	left int // items after this one
	next func() (item, error)
}

// all yields the items in order. It may be called once, after the last add.
// An error ends the sequence.
func (s *sortedList) all() iter.Seq2[item, error] {
	return func(yield func(item, error) bool) {
		due := s.cursors()      // those that must advance
		var sorted []*runCursor // the others, by their items
		for {
			for _, c := range due {
				if c.left == 0 {
					continue
				}
				it, err := c.next()
				if err != nil {
					yield(item{}, fmt.Errorf("read the list from a temporary file: %w", err))
					return
				}
				c.item, c.left = it, c.left-1
				at, _ := slices.BinarySearchFunc(sorted, c, func(x, y *runCursor) int { return s.compare(x.item, y.item) })
				sorted = slices.Insert(sorted, at, c)
			}
			if len(sorted) == 0 || !yield(sorted[0].item, nil) {
				return
			}
			due = append(due[:0], sorted[0])
			sorted = slices.Delete(sorted, 0, 1)
		}
	}
}

// cursors returns a cursor before each run, and one before the items that are still in memory.
func (s *sortedList) cursors() []*runCursor {
	slices.SortFunc(s.recent, s.compare)
	all := []*runCursor{{left: len(s.recent), next: func() (it item, _ error) {
		it, s.recent = s.recent[0], s.recent[1:]
		return it, nil
	}}}
	for _, run := range s.runs {
		r := &itemReader{from: bufio.NewReader(run.from)}
		all = append(all, &runCursor{left: run.items, next: r.item})
	}
	return all
}

func appendItem(b []byte, it item) []byte {
	b = binary.AppendUvarint(b, uint64(it.number))
	b = appendText(appendText(b, it.id), it.text)
	b = binary.AppendUvarint(b, uint64(len(it.values)))
	for _, value := range it.values {
		b = appendText(b, value)
	}
	b = binary.AppendUvarint(b, uint64(len(it.columns)))
	for _, column := range it.columns {
		b = appendText(appendText(b, column.Name), column.Data)
	}
	b = binary.AppendUvarint(b, uint64(len(it.keyParts)))
	for _, name := range it.keyParts {
		b = appendText(b, name)
	}
	b = binary.AppendUvarint(b, uint64(it.failedAt))
	return appendSuspicion(b, it.suspicion)
}

func appendSuspicion(b []byte, s *items.Suspicion) []byte {
	if s == nil {
		return binary.AppendUvarint(b, 0)
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, 1), uint64(s.Line))
	b = appendText(appendText(b, s.CleanID), s.UTF8Key)
	b = binary.AppendUvarint(b, uint64(len(s.Doubts)))
	for _, d := range s.Doubts {
		b = appendText(binary.AppendUvarint(b, uint64(d.Line)), string(d.Kind))
		b = appendText(appendText(appendText(b, d.Cause), d.Fix), d.Key)
	}
	return b
}

func appendText[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// itemReader is the inverse of appendItem. After an error, it reads only zero values.
type itemReader struct {
	from *bufio.Reader
	err  error
}

func (r *itemReader) item() (item, error) {
	it := item{number: int64(r.number()), id: string(r.text()), text: string(r.text())}
	for range r.number() {
		it.values = append(it.values, string(r.text()))
	}
	for range r.number() {
		it.columns = append(it.columns, idem.Part{Name: string(r.text()), Data: r.text()})
	}
	for range r.number() {
		it.keyParts = append(it.keyParts, string(r.text()))
	}
	it.failedAt = int64(r.number())
	it.suspicion = r.suspicion()
	return it, r.err
}

func (r *itemReader) suspicion() *items.Suspicion {
	if r.number() == 0 {
		return nil
	}
	s := &items.Suspicion{Line: int(r.number()), CleanID: string(r.text()), UTF8Key: string(r.text())}
	for range r.number() {
		s.Doubts = append(s.Doubts, doubt.Doubt{
			Line: int(r.number()), Kind: doubt.Kind(r.text()),
			Cause: string(r.text()), Fix: string(r.text()), Key: string(r.text()),
		})
	}
	return s
}

func (r *itemReader) number() (n uint64) {
	if r.err == nil {
		n, r.err = binary.ReadUvarint(r.from)
	}
	return n
}

func (r *itemReader) text() []byte {
	n := r.number()
	if r.err != nil {
		return nil
	}
	text := make([]byte, n)
	_, r.err = io.ReadFull(r.from, text)
	return text
}
