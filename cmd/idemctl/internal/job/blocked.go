package job

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/private"
)

// RerunAdvice follows an interruption under --on-interrupted rerun.
const RerunAdvice = "Repeat this call to run the interrupted work again. Calls without --on-interrupted rerun do not run it."

// longestMarking bounds the wait for a store that neither accepts nor rejects a write.
const longestMarking = time.Second

// Blockers are interrupted attempts that began under --on-interrupted rerun, or that Recovery could
// not complete, and have blocked a call that does not rerun them. Their records still predict
// that the next call recovers, so no report shows them as a problem. It is safe for concurrent use.
type Blockers struct {
	mu     sync.Mutex
	owners map[idem.Key]string
}

// Add considers an interrupted attempt that has blocked a call which does not rerun it.
func (b *Blockers) Add(rec *idem.Record) {
	if rec.Kind != runlog.Kind || rec.OnInterrupted != idem.RecoveryRerun && rec.OnInterrupted != idem.RecoveryReconcile {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.owners == nil {
		b.owners = map[idem.Key]string{}
	}
	b.owners[rec.Key] = rec.Owner
}

// Mark records that the attempts need an operator. It follows the call's own work, which a failed write must not affect. It therefore
// ignores errors and gives up after longestMarking: the next blocked call tries again.
func (b *Blockers) Mark(store *app.Handle) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), longestMarking)
	defer cancel()
	marks := app.Bulk[idem.Key, idem.Record]{
		Key: func(key *idem.Key) idem.Key { return *key },
		Apply: func(s idem.Store, key *idem.Key) (idem.Record, error) {
			return leaveToOperator(ctx, s, *key, b.owners[*key])
		},
		Size: func(idem.Store, *idem.Key) int { return runner.MaxChunks },
		Done: func(*idem.Key, idem.Record) {},
	}
	_ = marks.Run(ctx, withoutRetries{store}, slices.Collect(maps.Keys(b.owners)))
}

// withoutRetries hides a job's handle from app.Bulk, which would repeat the calls that a service drops.
type withoutRetries struct{ app.TurnTaker }

// leaveToOperator keeps the record's state and owner, so that a stalled owner can still record its outcome.
func leaveToOperator(ctx context.Context, s idem.Store, key idem.Key, owner string) (idem.Record, error) {
	rec, err := s.Get(ctx, key)
	if err != nil {
		return rec, err
	}
	return idem.Internal.Amend(ctx, s, rec, func(next *idem.Record) bool {
		next.OnInterrupted = idem.RecoveryFailClosed
		private.MakeDue(next) // no time ends its wait now
		return next.Owner == owner && ActionOn(s, next) == idem.ActionReject
	})
}
