package guard_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/private"
)

func TestOnlyThePendingNotePassesToAttempts(t *testing.T) {
	t.Parallel()
	const pending = "marked as pending" // a stored format
	failure := errors.New("no")
	retryable := func(r *idem.Record) { r.State, r.Resume = idem.Interrupted, true }
	killed := func(r *idem.Record) {
		r.State, r.Owner, r.LeaseUntil = idem.Processing, "killed", r.UpdatedAt.Add(-time.Second)
	}
	for name, c := range map[string]struct {
		state      func(*idem.Record)
		found      string // the note of the record that the first call finds
		own        string // the note that each call asks for
		unfinished string // the note until an attempt finishes
		finished   string
	}{
		"pending":                 {state: retryable, found: pending, unfinished: pending},
		"pending, then killed":    {state: killed, found: pending, unfinished: pending},
		"pending, with own note":  {state: retryable, found: pending, own: note.MarkedDone, unfinished: note.MarkedDone, finished: note.MarkedDone},
		"no note":                 {state: retryable},
		"no note, with own note":  {state: retryable, own: note.MarkedDone, unfinished: note.MarkedDone, finished: note.MarkedDone},
		"resolved":                {state: retryable, found: note.Resolved(pending)},
		"other note, then killed": {state: killed, found: note.MarkedDone},
	} {
		for final, last := range map[idem.State]error{idem.Completed: nil, idem.Failed: idem.Permanent(failure)} {
			t.Run(name+"/"+final.String(), func(t *testing.T) {
				g := memoryGuard(t, idem.WithKeepFailure(), idem.WithRecovery(idem.Rerun()))
				planted(t, g.Store(), func(r *idem.Record) {
					c.state(r)
					r.Note, r.Value = c.found, nil
				})
				runs := 0
				attempt := func(outcome error) idem.Record {
					_, err := idem.Do(t.Context(), g, listedKey, nil, func(context.Context, *idem.Attempt) (int, error) {
						runs++
						require.Equal(t, c.unfinished, listedRecord(t, g).Note, "claim %d", runs)
						return 1, outcome
					}, private.With(private.Rules{Note: c.own}))
					require.Equal(t, outcome == nil, err == nil, err)
					return listedRecord(t, g)
				}
				require.Equal(t, c.unfinished, attempt(idem.Retryable(failure)).Note, "after a retryable failure")
				require.Equal(t, c.unfinished, attempt(idem.Unknown(failure)).Note, "after an unknown outcome")
				rec := attempt(last)
				require.Equal(t, final, rec.State)
				require.Equal(t, c.finished, rec.Note)
				require.Equal(t, 3, runs)
			})
		}
	}
}
