package job

import (
	"context"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/internal/housekeeping"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/verdict"
)

// RerunAdvice follows an interruption under --on-interrupted rerun.
const RerunAdvice = "Repeat this call to run the interrupted work again. Calls without --on-interrupted rerun do not run it."

// longestMarking bounds the wait for a store that neither accepts nor rejects a write.
const longestMarking = time.Second

// Blockers are interrupted attempts that began under --on-interrupted rerun, and have blocked a call without that flag. Their records
// still predict that the next call recovers, so no report shows them as a problem. It is safe for concurrent use.
type Blockers struct {
	mu     sync.Mutex
	owners map[idem.Key]string
}

// Add considers an interrupted attempt that has blocked a call with the given flags.
func (b *Blockers) Add(f *Flags, rec *idem.Record) {
	if f.OnInterrupted == RerunInterrupted || rec.Kind != runlog.Kind || rec.OnInterrupted != idem.RecoveryRerun {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.owners == nil {
		b.owners = map[idem.Key]string{}
	}
	b.owners[rec.Key] = rec.Owner
}

// Mark records that the attempts need an operator. It follows the call's own work, which a failed write must not affect, and gives up at
// the first error without a retry: the next blocked call tries again.
func (b *Blockers) Mark(store *app.Handle) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for key, owner := range b.owners {
		if err := leaveToOperator(store, key, owner); err != nil {
			return
		}
	}
}

// leaveToOperator keeps the record's state and owner, so that a stalled owner can still record its outcome.
func leaveToOperator(store *app.Handle, key idem.Key, owner string) error {
	ctx, cancel := context.WithTimeout(housekeeping.Mark(context.Background()), longestMarking)
	defer cancel()
	return store.Use(ctx, func(s app.Store) error {
		rec, err := s.Get(ctx, key)
		if err != nil {
			return err
		}
		_, err = private.Amend(ctx, s, rec, func(next *idem.Record) bool {
			next.OnInterrupted = idem.RecoveryFailClosed
			return next.Owner == owner && ActionOn(s, next) == verdict.Reject
		})
		return err
	})
}
