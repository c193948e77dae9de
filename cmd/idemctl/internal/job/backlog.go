package job

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/platform/flush"
	"github.com/idembolt/idem/internal/result"
)

// maxBacklog bounds the items that a power cut interrupts in addition to the running ones.
const maxBacklog = 256

// Backlog holds the successes of a batch that await the flush while later items run.
//
// Such a success keeps its claim, so that everyone else finds it in progress. The claim also holds
// the result, from which Recovery completes it if the process dies.
type Backlog struct {
	mount  result.Mount
	places chan struct{}
}

// NewBacklog returns nil unless another process could make up for a flush of files.
func NewBacklog(files *flush.Group) *Backlog {
	mount, ok := files.Mount()
	if !ok {
		return nil
	}
	return &Backlog{mount: result.Mount(mount), places: make(chan struct{}, maxBacklog)}
}

// flushInBacklog waits for a place, stores the success in its claim, vacates the job slot, and waits
// for the flush. If the store fails, the success keeps its slot.
func (r *Call) flushInBacklog(ctx context.Context, at *idem.Attempt, res *runner.Result) {
	r.Backlog.places <- struct{}{}
	r.inBacklog = true
	waiting := res.Command
	waiting.AwaitsFlush = &r.Backlog.mount
	if storeInClaim(ctx, r.Store.ForGuard(), at, &waiting) == nil {
		r.Vacate(res)
	}
	r.Files.FlushAmong(maxBacklog)
}

// leaveBacklog follows the write of an attempt's outcome.
func (r *Call) leaveBacklog() {
	if r.inBacklog {
		r.inBacklog = false
		<-r.Backlog.places
	}
}

// storeInClaim adds a result to the record of a running attempt. The guard continues from that
// version, because it still has the same owner and state.
func storeInClaim(ctx context.Context, s idem.Store, at *idem.Attempt, res *result.Command) error {
	value, err := json.Marshal(res)
	if err != nil {
		return err
	}
	rec, err := s.Get(ctx, at.Key())
	for err == nil || errors.Is(err, idem.ErrConflict) { // with a renewal
		if rec.State != idem.Processing || rec.Fence() != at.Version() {
			return idem.ErrLeaseLost
		}
		next := rec.Carried()
		next.Value = value
		next.OnInterrupted = idem.RecoveryReconcile // so that no tool advises an operator to repeat the work
		if rec, err = s.Swap(ctx, rec.Version, next); err == nil {
			break
		}
	}
	return err
}
