package repair

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
)

func newResetClockCommand(a *app.App) *cobra.Command {
	yes := false
	cmd := &cobra.Command{
		Use:     "reset-clock",
		GroupID: app.GroupMaintain,
		Short:   "Set the store's time to the system clock",
		Long: `Sets the store's time to the system clock. A store counts elapsed time, so the
two differ after the clock was stepped or a long downtime did not count.
Synchronize the clock and stop everything that uses the store first.

Every record is rewritten and keeps its remaining retention. Expired records
lose their grace period. If the command is interrupted, run it again. Hourly
history, outbox events and times inside results keep their dates.

Reset the clock before a migration. idemctl import needs no reset: it extends
retention if the destination's time is ahead of the source's.`,
		Example: "  idemctl reset-clock",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return resetClock(cmd.Context(), a, yes) },
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not prompt for confirmation")
	return cmd
}

func resetClock(ctx context.Context, a *app.App, yes bool) error {
	if _, err := a.NewPrinter("reset-clock"); err != nil {
		return err
	}
	if !yes && !a.MayAsk() {
		return app.Fail(app.ExitUsage, "--yes", "reset-clock rewrites every record and requires confirmation")
	}
	store, err := a.Open(ctx, app.Exclusive)
	if err != nil {
		return err
	}
	if !yes {
		agreed, err := render.Confirm(ctx, a.In, a.Err, fmt.Sprintf("Set the store's time to %s?", time.Now().Format(time.RFC3339)))
		if err := app.Agreement(ctx, agreed, err, "nothing was changed"); err != nil {
			return err
		}
	}
	moved, err := idem.Internal.ResetClock(ctx, store.Path, store.Config)
	switch {
	case err != nil:
		return err
	case moved > 0:
		a.Note("Moved the store's time forward by %s.", human.Age(moved))
	case moved < 0:
		a.Note("Moved the store's time back by %s.", human.Age(moved.Abs()))
	default:
		a.Note("The store's time agrees with the clock.")
	}
	return nil
}
