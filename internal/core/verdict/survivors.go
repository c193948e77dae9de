package verdict

import (
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/platform/proc"
)

// This file finds the processes on this machine that are left of an interrupted command. They may still do its work, so
// its key is neither released, deleted nor run again.

// SurvivorGrace is how long processes that were just killed get to end.
const SurvivorGrace = time.Second

// Record is what CheckSurvivors needs of an idem.Record, which the guard's dependencies cannot import.
type Record struct {
	BuiltinKind, Owner, Key string
	// Finished means completed or failed, and Settled that an operator recorded that outcome.
	Finished, Settled, Resume bool
}

// FindSurvivors returns the surviving processes. It reads the process table only for a command whose attempt recorded no outcome.
func FindSurvivors(rec Record) proc.Workers {
	if rec.BuiltinKind != kind.Run || rec.Resume || rec.Finished && !rec.Settled {
		return nil
	}
	return proc.Marked(proc.Mark(rec.Owner, rec.Key))
}

// CheckSurvivors returns an error that names the surviving processes, or nil. It waits only while it finds one: for SurvivorGrace, or until ctx ends.
func CheckSurvivors(ctx context.Context, rec Record) error {
	for began := time.Now(); ; {
		found := FindSurvivors(rec)
		if len(found) == 0 {
			return nil
		}
		if time.Since(began) > SurvivorGrace || !retry.Sleep(ctx, SurvivorGrace/10) {
			return fmt.Errorf("its command is still running as %s; stop that first", found)
		}
	}
}
