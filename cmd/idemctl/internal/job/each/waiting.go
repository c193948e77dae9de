package each

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/private"
)

// waiting is the outcome of an item that is not due under --backoff.
func (b *batch) waiting(rec *idem.Record) itemOutcome {
	return itemOutcome{status: itemWaiting, due: private.RetryAt(rec, b.flags.Backoff)}
}

// predict returns the outcome of a pending item in a dry run. Only the guard knows whether it is
// due.
func (b *batch) predict(it item, o itemOutcome) itemOutcome {
	if b.guard == nil || o.failedAt.IsZero() {
		return o
	}
	claim, err := b.claimOf(it)
	if err != nil { // a dry run previews an item whose input cannot be read
		return o
	}
	opts := append(b.optionsOf(&claim), private.With(claim.rules))
	action, rec, err := b.guard.Predict(b.starting, b.key(it), claim.content.parts, opts...)
	if err == nil && action == idem.ActionWait && rec.State != idem.Processing {
		return b.waiting(&rec)
	}
	return o
}
