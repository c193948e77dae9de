package keylist

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
)

// maxListed is how many bad rows are reported individually.
const maxListed = 20

// maxBad ends the check of input that is probably something else.
const maxBad = 1000

// Check reads the whole file, and calls progress for each row. It reads the same bytes once more
// from again if the order of the dates is known only then, or if stored keys may excuse doubts.
// After an error only Messages is valid.
func Check(from io.Reader, again io.ReaderAt, o Options, progress func(rows int) error) (*File, error) {
	c := newChecker(o, progress)
	err := c.scan(from)
	if err == nil {
		c, err = c.rescan(again)
	}
	if err == nil || c.bad == maxBad {
		c.doubtFile()
	}
	if err == nil {
		err = c.finish()
	}
	doubts, ok := errors.AsType[*doubt.Error](c.report.Err())
	if !ok {
		return &c.file, err
	}
	if err == nil {
		return &c.file, doubts
	}
	// The doubts come first, because they may be why rows are bad.
	c.file.Messages = slices.Concat(doubts.Messages, c.file.Messages)
	return &c.file, err
}

// checker is the pass that judges a file.
type checker struct {
	parser

	file      File
	progress  func(rows int) error
	index     keyIndex
	rows, bad int

	needsLookup bool   // a value has a doubt that is not accepted
	lookup      Lookup // nil in the first pass, because the writer of a pipe may hold the store
	held        suspects
}

// rescan returns the checker of a second pass, or c if the file needs none.
func (c *checker) rescan(again io.ReaderAt) (*checker, error) {
	o, order := c.file.options, c.orders.Only()
	reorders := c.ambiguous != nil && order != ""
	if reorders {
		o.DateOrder = order
	} else if !c.needsLookup || o.Stored == nil {
		return c, nil
	}
	next := newChecker(o, c.progress)
	next.lookup = o.Stored
	err := next.scan(io.NewSectionReader(again, 0, math.MaxInt64))
	if err == nil {
		err = next.judgeHeld()
	}
	if reorders {
		next.layout += "; the dates are in the order " + order
	}
	return next, err
}

func newChecker(o Options, progress func(rows int) error) *checker {
	return &checker{parser: parser{Options: o}, file: File{options: o}, progress: progress}
}

func (c *checker) scan(from io.Reader) (err error) {
	c.file.sum, err = c.read(from, func(rec idem.Record, problem error) error {
		if c.rows++; problem != nil {
			c.report.Add(c.suspicion...)
			c.reject("line %d: %.400v", c.line, problem)
		} else {
			c.index.add(&rec, c.line)
			if err := c.hold(rec.Key); err != nil {
				return err
			}
		}
		if c.bad == maxBad {
			return fmt.Errorf("stopped after %d bad rows", c.bad)
		}
		return c.progress(c.rows)
	})
	return err
}

// reject counts a bad row, and lists it if it is among the first.
func (c *checker) reject(format string, args ...any) {
	if c.bad++; c.bad <= maxListed {
		c.file.Messages = append(c.file.Messages, fmt.Sprintf(format, args...))
	}
}

// finish completes the File after all its rows were read.
func (c *checker) finish() error {
	if c.ambiguous != nil {
		return c.ambiguous
	}
	f := &c.file
	f.duplicates = c.index.duplicates()
	for _, d := range f.duplicates {
		if d.differs {
			c.reject("line %d: duplicate of the key in line %d with a different status, body or expiry: "+
				"remove one of them", d.line, d.first)
		}
	}
	switch {
	case c.bad > 0:
		return fmt.Errorf("bad rows: %d of %d", c.bad, c.rows)
	case c.rows == 0 && c.skipped > 0:
		return errors.New("--map-status skips every row")
	case c.rows == 0:
		return errors.New("the file contains no keys")
	}
	f.Layout, f.Keys, f.hasTwins = c.layout, c.rows-len(f.duplicates), c.twin.Line > 0
	if c.skipped > 0 {
		f.Layout += fmt.Sprintf("; --map-status skips %d of %d rows", c.skipped, c.rows+c.skipped)
	}
	return nil
}
