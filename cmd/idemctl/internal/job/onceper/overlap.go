package onceper

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/platform/proc"
)

// overlapPoll is the longest pause between two checks of another period's run.
const overlapPoll = 500 * time.Millisecond

// ErrEnded ends a call whose period is over before its turn has come.
var ErrEnded = errors.New("the period ended while the call waited for the run of another period")

// Pause sleeps until the next check of another period's run, at most for left. It reports false if ctx ends. Its random length
// separates two calls that have yielded to each other.
func Pause(ctx context.Context, left time.Duration) bool {
	return retry.Sleep(ctx, min(left, rand.N(overlapPoll)))
}

// Active reports whether the owner of a record may still be at work. A suspended process outlives its lease.
func Active(s idem.Store, rec idem.Record) bool {
	if rec.State != idem.Processing {
		return false
	}
	owner, _ := proc.ParseID(proc.OfOwner(rec.Owner)) // the liveness of the zero ID is unknown
	return idem.Running(s, rec) || owner.Liveness() == proc.Alive
}
