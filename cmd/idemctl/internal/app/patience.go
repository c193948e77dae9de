package app

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
)

const (
	// longestHold is how long a job waits for a backup, a check or a compaction.
	longestHold = time.Hour
	// afterHold is the time that jobs get to renew their leases once such a holder has finished.
	afterHold = 5 * time.Second
)

// WaitAsJob is for a job without --lock-timeout. It waits for timeout if a service holds the file,
// and up to an hour for any other holder, because that finishes by itself.
func (a *App) WaitAsJob(timeout time.Duration) {
	a.Flags.LockTimeout, a.patience = timeout, new(patience)
}

// patience is what the handles of a job know about a long hold of its file.
type patience struct {
	seen     atomic.Pointer[time.Time] // when a call last waited for such a holder
	spent    atomic.Bool               // a call has waited in vain, and hours must not add up
	readOnly atomic.Bool               // a read-only service answers; it cannot announce itself
	note     sync.Once
}

// Patience returns how much longer than usual a call may take because the file is held.
func (h *Handle) Patience() time.Duration {
	if h.app.patience == nil || !h.isLocalJob() {
		return 0
	}
	return longestHold
}

// keepsWaiting reports whether an opening that has waited so long outlasts the file's holder.
func (h *Handle) keepsWaiting(waited time.Duration) bool {
	p := h.app.patience
	if waited >= longestHold {
		p.spent.Store(true)
	}
	if p.spent.Load() || p.readOnly.Load() || isHeldByService(h.Path) {
		p.seen.Store(nil)
		return false
	}
	now := time.Now()
	p.seen.Store(&now)
	if waited >= h.Config.LockTimeout {
		p.note.Do(func() {
			h.app.Note("idemctl: waiting up to %s for %s", human.Age(longestHold), h.describeHeld())
		})
	}
	return true
}

// outlastsHold reports whether the job is waiting for a long hold, or has just done so.
func (h *Handle) outlastsHold() bool {
	if h.Patience() == 0 {
		return false
	}
	seen := h.app.patience.seen.Load()
	return seen != nil && time.Since(*seen) < afterHold
}

// awaitsRenewal reports whether the lease of rec may have ended only because the file was held.
func (h *Handle) awaitsRenewal(rec *idem.Record) bool {
	return h.outlastsHold() && h.Now().Sub(rec.LeaseUntil) < longestHold
}
