package change

import (
	"context"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
)

const (
	expireBatch = 1024
	// expireBytes is the least of a file that one such batch merges in search of expired records.
	expireBytes = 4 << 20
)

// expire has the store remove its expired records, and counts those of the preview.
func (c *purgeCommand) expire(ctx context.Context, plan *purgePlan, progress func()) error {
	spare := plan.size / expireBytes // batches that may find nothing
	err := c.Turns(ctx, func(s app.Store) (bool, error) {
		n, err := s.Expire(ctx, expireBatch)
		if n == 0 {
			spare--
		} else {
			n += app.TakeUncounted(s)
		}
		plan.Deleted = min(plan.Deleted+n, plan.Matched)
		progress()
		return n > 0 || spare >= 0 && plan.Deleted < plan.Matched, err
	})
	if err != nil {
		return err
	}
	// The store's count includes chunks, records that expired after the preview, and what a service merged away before it.
	left, err := c.countExpired(ctx, plan)
	plan.left = min(left, plan.Matched)
	plan.Deleted = min(plan.Deleted, plan.Matched-plan.left)
	return err
}

// countExpired counts the records that had expired at the preview and are still stored.
func (c *purgeCommand) countExpired(ctx context.Context, plan *purgePlan) (n int, err error) {
	r, err := c.reader(ctx)
	if err != nil {
		return 0, err
	}
	previewed := func(e *records.Entry) bool { return e.State == admin.StateExpired && !e.ExpiresAt.After(plan.now) }
	for _, err := range c.selected(ctx, r, plan, previewed) {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}
