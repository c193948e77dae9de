package app

import (
	"context"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/stores/bulk"
)

// expiryPause is how long a job leaves a server alone after it has found no backlog there.
const expiryPause = time.Minute

// serverExpiry paces the removal of a server's expired records by the workers of one job.
type serverExpiry struct {
	turn sync.Mutex
	next time.Time
}

// RemoveExpired removes one batch of a server's expired records, because jobs may be its only users
// and have no janitor. It does nothing on a file, whose writes remove them, or through a service.
// An error does not affect the job, and a later call tries again.
func (h *Handle) RemoveExpired(ctx context.Context) {
	if h.server == nil {
		return
	}
	e := &h.server.expiry
	if !e.turn.TryLock() {
		return
	}
	defer e.turn.Unlock()
	if time.Now().Before(e.next) {
		return
	}
	if removed, err := h.server.Expire(ctx, bulk.ExpireBatch); err != nil || removed < bulk.ExpireBatch {
		e.next = time.Now().Add(expiryPause)
	}
}
