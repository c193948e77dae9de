// Package survivors finds the processes on this machine that are left of an interrupted command. They may still do its work, so
// its key is neither released, deleted nor run again.
package survivors

import (
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/platform/procid"
	"github.com/idembolt/idem/internal/platform/sleep"
)

// Grace is how long processes that were just killed get to end.
const Grace = time.Second

// Record is what Check needs of an idem.Record, which the guard's dependencies cannot import.
type Record struct {
	BuiltinKind, Owner, Key string
	// Finished means completed or failed, and Settled that an operator recorded that outcome.
	Finished, Settled, Resume bool
}

// Find returns the surviving processes. It reads the process table only for a command whose attempt recorded no outcome.
func Find(rec Record) procid.Workers {
	if rec.BuiltinKind != kind.Run || rec.Resume || rec.Finished && !rec.Settled {
		return nil
	}
	return procid.Marked(procid.Mark(rec.Owner, rec.Key))
}

// Check returns an error that names the surviving processes, or nil. It waits only while it finds one: for Grace, or until ctx ends.
func Check(ctx context.Context, rec Record) error {
	for began := time.Now(); ; {
		found := Find(rec)
		if len(found) == 0 {
			return nil
		}
		if time.Since(began) > Grace || !sleep.For(ctx, Grace/10) {
			return fmt.Errorf("its command is still running as %s; stop that first", found)
		}
	}
}
