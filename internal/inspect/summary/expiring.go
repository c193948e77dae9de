package summary

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// ExpiryNoticeDays is how long before the end of its five years a row or a state is noted.
const ExpiryNoticeDays = 90

// fiveYears is the least retention that counts as the default of earlier releases, whose rows and
// states keep it until their next write. It is five days below idem.MaxRetention, because a
// migration shifts an expiry by the difference between two clocks.
const fiveYears = 5 * 365 * 24 * time.Hour

// ExpiringData counts the rows and states of one scope whose five years are about to end.
type ExpiringData struct {
	Scope     string    `json:"scope"`
	Records   int64     `json:"records"`
	ExpiresAt time.Time `json:"expires_at"` // the earliest
}

func (d *ExpiringData) add(r *idem.Record, state shown.State, now time.Time) {
	if name := r.BuiltinKind(); name != kind.Table && name != kind.FSM || state == shown.Expired {
		return
	}
	// Extending a record leaves its UpdatedAt, so it is noted again before its new expiry.
	chosen := r.ExpiresAt.Sub(r.UpdatedAt) < fiveYears
	until := shown.ValidUntil(r)
	if chosen || until.Sub(now) > ExpiryNoticeDays*24*time.Hour {
		return
	}
	d.Records++
	if d.Records == 1 || until.Before(d.ExpiresAt) {
		d.ExpiresAt = until
	}
}

func earliestExpiry(a, b *ExpiringData) int { return a.ExpiresAt.Compare(b.ExpiresAt) }
