package summary

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Read adds the next records of the judge's store, and is called until Done. A file may be released between calls.
func (s *Summary) Read(ctx context.Context, judge shown.Judge) error {
	if ready, err := s.Prepare(ctx, judge.Store()); !ready {
		return err
	}
	began := time.Now()
	return s.Scan(ctx, judge, func() bool { return time.Since(began) < selector.PartTime })
}

// Prepare reads the next lists of batches and sizes of large outputs, and reports whether the records can follow. With a deadline, they follow in any case.
func (s *Summary) Prepare(ctx context.Context, store idem.Store) (ready bool, err error) {
	done, err := s.Lists.Read(ctx, store, selector.PartTime)
	if done {
		done, err = s.Outputs.Read(ctx, store, selector.PartTime)
	}
	return err == nil && (done || !s.Deadline.IsZero()), err
}

// ScanStep is how many records a scan reads between checks: reading the clock costs as much as counting a record.
const ScanStep = 32

// Scan adds records until they end or more returns false.
func (s *Summary) Scan(ctx context.Context, judge shown.Judge, more func() bool) error {
	read := 0
	for rec, err := range s.Only.Scan(ctx, judge.Store(), s.Query(), func(string, string, int) {}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return err
		}
		state, ownerAlive := judge.State(ctx, &rec, err)
		if selected, err := s.Only.Selects(ctx, judge.Store(), &rec, state); err != nil {
			return err
		} else if selected {
			s.Add(&rec, state, ownerAlive)
		}
		if read++; read%ScanStep == 0 && err == nil && !more() { // a scan cannot resume after a corrupt key
			s.Reached(rec.Key.String())
			return nil
		}
	}
	s.Reached("")
	return nil
}
