package change

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/human"
)

type extendCommand struct {
	selection
	retention time.Duration
}

func newExtendCommand(a *app.App) *cobra.Command {
	c := &extendCommand{selection: selection{App: a}}
	cmd := &cobra.Command{
		Use:     "extend [KEY…] --retention DURATION",
		GroupID: app.GroupMaintain,
		Short:   "Keep records for longer",
		Long: `Keeps the given keys, or the records that match all conditions, for at least
--retention from now. It never shortens a retention, and changes nothing else.
A later idemctl run cannot shorten a record below that time either.
Chunks, unique entries and the command of a batch are extended with the records
that need them. extend shows a summary and prompts first.

Running attempts are skipped, because their retention begins when they end.
A record in a grace period is extended. An expired one is not revived.
Time added to an unfinished operation with steps also applies to its result.
An unresolved key stays for 90 days anyway, but its outcome does not: extend
keeps that too, so it extends such a key even for a shorter --retention.

Table rows, state machines and other data are extended only if --kind names
their kind, and their next write sets their retention again. Extending a
debounce record lengthens its quiet period; extending a token does not make it
valid for longer. Unused tokens and open intents count as running attempts, and
are skipped.

The markers of idemsql are in the application's database and keep their expiry.
After it, only calls that use this store are still replayed.

extend can be stopped and rerun at any time.`,
		SuggestFor: []string{"keep", "retain", "prolong"},
		Example: `  idemctl extend charge/order-1042 --retention 90d
  idemctl extend --scope import --retention 90d --yes
  idemctl extend --expires-within 1d --retention 7d --dry-run -o name`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.run(cmd.Context(), args) },

		ValidArgsFunction: records.CompleteKeys(a),
	}
	c.filter.AddFlags(a, cmd)
	cmd.Flags().Lookup("state").Usage = "only these `STATES`: completed, failed, interrupted, retryable"
	cmd.Flags().Lookup("kind").Usage = "only records of these `KINDS`, such as func, http, run, token, fsm or table"
	flags := cmd.Flags()
	flags.Var(app.NewDurationFlag(&c.retention, 0), "retention", "keep the records at least this long from now (required)")
	flags.BoolVarP(&c.dryRun, "dry-run", "n", false, "show what would be extended; with -o name, list every key")
	flags.BoolVarP(&c.yes, "yes", "y", false, "do not prompt for confirmation")
	return cmd
}

func (c *extendCommand) validate(args []string) error {
	switch {
	case c.retention < idem.MinRetention || c.retention > idem.MaxRetention:
		return app.Fail(app.ExitUsage, "--retention 90d", "--retention is required, and must be at least %s and at most %dd", idem.MinRetention, idem.MaxRetention/(24*time.Hour))
	case len(args) > 0 && !c.filter.Empty():
		return app.Usage("give keys or conditions, not both")
	case len(args) == 0 && c.filter.Empty():
		return app.Fail(app.ExitUsage, "--scope SCOPE, which leaves other jobs to run again when their records expire", "specify what to extend: keys, or at least one condition")
	case slices.Contains(c.filter.States, admin.StateExpired):
		return app.Usage("--state expired: an expired record cannot be extended, because its key is free again")
	case !c.dryRun && !c.yes && !c.MayAsk():
		return app.Fail(app.ExitUsage, "--yes, or --dry-run to see what it would extend", "a retention cannot be shortened again, so extend requires confirmation")
	}
	if err := errors.Join(c.parseKeys(args), c.validateKinds("extend", "extended")); err != nil {
		return err
	}
	return c.filter.Validate(c.App)
}

func (c *extendCommand) run(ctx context.Context, args []string) error {
	pr, err := c.printer("extend")
	if err != nil {
		return err
	}
	if err := c.validate(args); err != nil {
		return err
	}
	plan, err := c.preview(ctx, pr)
	if err != nil {
		return err
	}
	if !c.dryRun && plan.Matched > 0 {
		if err := c.ask(ctx, plan.describe(), "A retention cannot be shortened again. Extend?", "nothing was extended"); err != nil {
			return err
		}
	}
	if !c.dryRun {
		err = plan.stopped(ctx, c.apply(ctx, plan))
	}
	switch {
	case pr.IsJSON():
		err = errors.Join(err, pr.WriteJSON(c.Out, plan))
	case err == nil:
		c.summary(plan)
	}
	if err != nil {
		return err
	}
	return plan.err(len(c.keys) > 0)
}

func (c *extendCommand) summary(plan *extendPlan) {
	switch {
	case plan.Matched > 0 && c.dryRun:
		c.Note("%s", plan.describe())
	case plan.Matched > 0:
		c.Note("Extended %s until %s.%s", human.Plural(plan.Extended, "record"), plan.date, plan.addedTime())
	case plan.Sufficient+plan.InUse+len(plan.Spared)+len(c.keys) == 0:
		c.noteNoMatch()
	}
	if plan.Sufficient > 0 {
		c.Note("%s already kept for that long.", app.WereAre(int64(plan.Sufficient), "record"))
	}
	if len(plan.Spared) > 0 {
		c.Note("Skipped data other than idempotency keys (%s); name a kind with --kind to extend it.", plan.Spared)
	}
	if plan.InUse > 0 && len(c.keys) == 0 {
		c.Note("%s in progress and skipped; run extend again afterwards.", app.WereAre(int64(plan.InUse), "record"))
	}
	if plan.Damaged > 0 {
		c.Note("%s damaged and skipped: %s", app.WereAre(int64(plan.Damaged), "record"), c.CheckHint())
	}
}
