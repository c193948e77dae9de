package engine

import (
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// unrecordedService is how far the stored end of a service's uptime may lag. Visitors count from
// that time when they decide whether the service has abandoned the file.
const unrecordedService = time.Hour

// wasIdle reports whether the last commit of Close would store nothing of consequence but counts.
func (s *service) wasIdle() bool {
	w := s.w
	if w.HasCommitted() || w.HasNotes() || w.LeftOpen() {
		return false
	}
	unrecorded := clock.Span{From: w.Stored().Time.ServedUntil, To: w.TimeState(w.Clock.Now()).ServedUntil}
	if unrecorded.To.IsZero() {
		return true // the file has no service yet
	}
	// The next opening takes that span for downtime, and would give a grace period to what expired.
	return unrecorded.To.Sub(unrecorded.From) < unrecordedService && !s.mayExpireWithin(unrecorded)
}

// mayExpireWithin reports false if no item of the file expires within the span.
func (s *service) mayExpireWithin(span clock.Span) bool {
	from, to := clock.Micros(span.From), clock.Micros(span.To)
	overlaps := func(t *run.Table) bool { return t.Ends[0] <= to && t.Ends[len(t.Ends)-1] > from }
	for _, r := range s.w.Current().Runs {
		if slices.ContainsFunc(r.Tables, overlaps) {
			return true
		}
	}
	var due []format.Due
	err := s.w.File.Read(func(root pagewalk.Bucket) (err error) {
		due, err = format.DueWithin(root, span, nil, 1)
		return err
	})
	return err != nil || len(due) > 0
}
