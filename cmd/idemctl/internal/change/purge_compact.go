package change

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// erases reports whether the purge must also remove the bytes of its results from the store. That
// holds even if nothing matches, because the records of a call that was killed no longer match.
func (c *purgeCommand) erases() bool {
	return !c.dryRun && (c.keepKeys || c.filter.Contains != "")
}

// eraseChunks removes the chunks of results that this call or an earlier one has removed.
func (c *purgeCommand) eraseChunks(ctx context.Context, plan *purgePlan) error {
	err := resolve.Sweep(ctx, c.Turns, c.keys)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, idem.ErrCorrupt) && plan.inFile:
		plan.corrupt = true
		return nil
	}
	return plan.stoppedWith(ctx, err, plan.done()+", but large results may remain")
}

// compact removes the bytes of deleted and erased results from the store, or reports what remains.
func (c *purgeCommand) compact(ctx context.Context, plan *purgePlan) error {
	const remain = "removed results can remain in "
	switch {
	case c.OnServer():
		c.Warn(remain + "the database server's files and logs, which idemctl cannot erase")
		return nil
	case !plan.inFile:
		c.Warn(remain + "the service's store, which is not a file or is being migrated")
		return nil
	case plan.corrupt:
		return nil
	}
	err := c.Use(ctx, app.Write, func(s app.Store) error { return c.compactIntact(ctx, s) })
	switch {
	case err == nil:
		plan.Compacted = true
	case errors.Is(err, idem.ErrCorrupt):
		plan.corrupt = true
	case errors.Is(err, errors.ErrUnsupported):
		c.Warn(remain+"the file and its journal, which cannot be compacted here: %v", err)
	default:
		return plan.stoppedWith(ctx, err, plan.done()+", but the results remain in the file")
	}
	return nil
}

// compactIntact returns idem.ErrCorrupt instead of compacting a corrupt store, because a compaction
// drops corrupt records and keeps no copy of them.
func (c *purgeCommand) compactIntact(ctx context.Context, s app.Store) error {
	report, err := s.Check(ctx)
	if err != nil {
		return fmt.Errorf("check the store: %w", err)
	}
	if report.Problems > 0 {
		return idem.ErrCorrupt
	}
	_, err = c.Compact(ctx, s)
	return err
}

// done counts the records that the purge has erased or deleted.
func (p *purgePlan) done() string {
	if p.erasure != nil {
		return "erased " + human.Plural(p.Erased, "record")
	}
	return "deleted " + human.Plural(p.Deleted, "record")
}

// noteCompaction ends the summary of a purge that has compacted the file.
func (c *purgeCommand) noteCompaction(plan *purgePlan) {
	if plan.Compacted {
		c.Note("Compacted the file, so it no longer holds the results that were removed.")
	}
}

// withCorruption adds to the outcome of a purge that corruption has prevented its compaction.
func (c *purgeCommand) withCorruption(plan *purgePlan, outcome error) error {
	if !plan.corrupt {
		return outcome
	}
	reason := "the store is corrupt, so it was not compacted, and removed results remain in the file"
	if outcome != nil {
		reason = outcome.Error() + "; " + reason
	}
	try := c.CheckHint() + ", follow its advice, and then " + plan.again()
	return app.Fail(app.ExitPartial, try, "%s", reason)
}
