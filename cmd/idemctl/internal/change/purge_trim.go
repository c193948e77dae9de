package change

import (
	"context"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/core/rules"
)

// trim shrinks a file that is mostly free. It is the last step of a purge, because chunks hold most
// of the space and are deleted after their records. A purge that matches nothing opens the file for
// writing only if it was mostly free at the preview.
func (c *purgeCommand) trim(ctx context.Context, plan *purgePlan) error {
	wasMostlyFree := rules.IsMostlyFree(plan.size, plan.size-plan.used)
	if c.dryRun || !plan.inFile || plan.Matched == 0 && !wasMostlyFree {
		return nil
	}
	if err := app.Trim(ctx, c, plan.size); err != nil {
		return plan.stoppedWith(ctx, err, plan.done()+", but did not finish shrinking the file")
	}
	return nil
}
