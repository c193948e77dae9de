package change

import (
	"context"
	"errors"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/stores/capability"
)

// trim shrinks a file that is mostly free. It is the last step of a purge, because chunks hold most
// of the space and are deleted after their records. A purge that matches nothing opens the file for
// writing only if it was mostly free at the preview.
func (c *purgeCommand) trim(ctx context.Context, plan *purgePlan) error {
	wasMostlyFree := rules.IsMostlyFree(plan.size, plan.size-plan.usedBytes)
	if c.dryRun || !plan.inFile || plan.Matched == 0 && !wasMostlyFree {
		return nil
	}
	var err error
	switch {
	case plan.byKey && plan.Bytes < plan.size/4: // counting the free space would cost more than the purge
	case plan.served:
		err = c.Use(ctx, app.Write, func(s app.Store) error { return c.trimService(ctx, s) })
	default:
		err = app.ReleaseDeleted(ctx, c)
	}
	if err == nil {
		err = app.Trim(ctx, c, plan.size)
	}
	if err != nil {
		return plan.stoppedWith(ctx, err, plan.done()+", but did not finish shrinking the file")
	}
	if rules.IsMostlyFree(plan.size, plan.size) { // a smaller file is never shrunk
		c.measure(ctx, plan)
	}
	return nil
}

// measure finds out whether the file has shrunk. The purge is complete even if that fails.
func (c *purgeCommand) measure(ctx context.Context, plan *purgePlan) {
	err := c.Use(ctx, app.Read, func(s app.Store) error {
		info, err := capability.BriefInfo(ctx, s)
		if err == nil && info.FileBytes < plan.size {
			plan.shrunkTo = info.FileBytes
		}
		return err
	})
	if err != nil {
		c.Warn("the new size of the file is unknown: %v", err)
	}
}

// trimService has a service compact a file that is mostly free, because its janitor waits for
// further writes to flush the deletions. A service that cannot do so does not fail the purge.
func (c *purgeCommand) trimService(ctx context.Context, s app.Store) error {
	info, err := s.Info(ctx)
	if err != nil || !rules.IsMostlyFree(info.FileBytes, info.FileBytes-info.UsedBytes) {
		return err
	}
	if err := c.compactIntact(ctx, s); err != nil && ctx.Err() == nil && !errors.Is(err, errors.ErrUnsupported) {
		c.Warn("the file was not shrunk: %v", err)
	}
	return context.Cause(ctx)
}
