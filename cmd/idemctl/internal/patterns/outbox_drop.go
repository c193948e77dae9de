package patterns

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/outbox"
)

type outboxDropCommand struct {
	outboxCommand
	waiting bool
	numbers map[string]uint64 // of the waiting events that the preview has found, by id
	dryRun  bool
	yes     bool
}

func newOutboxDropCommand(a *app.App) *cobra.Command {
	c := &outboxDropCommand{outboxCommand: outboxCommand{App: a}}
	cmd := &cobra.Command{
		Use:   "drop ID…",
		Short: "Remove parked or waiting events permanently",
		Long: `Removes parked events without publishing them. Shows a summary and prompts
first.

With --waiting, it removes the oldest waiting event with each id instead, and the
later events of its aggregate are published without it. A relay may be running,
but an attempt that has already begun can still deliver the event.

Exit code 3 means that none of the ids was found, 5 that only some were; those
are dropped.`,
		Example: `  idemctl outbox drop 0199f0a2-7c1e-7b3a-9d52-2f6a1c0e4b11
  idemctl outbox drop undecodable-17 --yes
  idemctl outbox drop --waiting order-7-placed`,
		Args: cobra.MinimumNArgs(1),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			return c.completeIDs(cmd, !c.waiting, args, prefix)
		},
		RunE: func(cmd *cobra.Command, args []string) error { return c.drop(cmd.Context(), unique(args)) },
	}
	c.addFlags(cmd)
	cmd.Flags().BoolVar(&c.waiting, "waiting", false, "drop waiting events instead of parked ones")
	cmd.Flags().BoolVarP(&c.dryRun, "dry-run", "n", false, "show what would be dropped without dropping it")
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "do not prompt for confirmation")
	return cmd
}

// droppedJSON is what a drop would do, and then what it has done.
type droppedJSON struct {
	Bucket  string   `json:"bucket"`
	DryRun  bool     `json:"dry_run"`
	Matched []string `json:"matched"`
	Dropped []string `json:"dropped"`
	Missing []string `json:"missing"`
}

func (c *outboxDropCommand) drop(ctx context.Context, ids []string) error {
	pr, err := c.NewPrinter("outbox drop")
	if err != nil {
		return err
	}
	if !c.dryRun && !c.yes && !c.MayAsk() {
		return app.Fail(app.ExitUsage, "--yes, or --dry-run to see what it would drop", "drop removes events permanently and requires confirmation")
	}
	plan, err := c.preview(ctx, ids)
	if err != nil {
		return err
	}
	if !c.dryRun && len(plan.Matched) > 0 {
		if err := c.consent(ctx, plan); err != nil {
			return err
		}
		err = c.carryOut(ctx, plan)
	}
	switch {
	case pr.IsJSON():
		err = errors.Join(err, pr.WriteJSON(c.Out, plan))
	case c.dryRun && len(plan.Matched) > 0:
		c.Note("%s", c.describe(plan))
	case len(plan.Dropped) > 0:
		c.Note("Dropped %s.", human.Plural(len(plan.Dropped), "event"))
	}
	if err != nil {
		return err
	}
	done := len(plan.Dropped)
	if c.dryRun {
		done = len(plan.Matched)
	}
	if done == 0 && !c.waiting {
		c.Note("To drop an event that is still waiting, add --waiting.")
	}
	return unmatchedError(c.state(), done, plan.Missing, nil)
}

// state names the events that the command drops.
func (c *outboxDropCommand) state() string {
	if c.waiting {
		return "waiting"
	}
	return "parked"
}

// findWaiting notes the number of the oldest waiting event with each id. The drop takes exactly
// these, whatever is appended or requeued while the operator reads the prompt.
func (c *outboxDropCommand) findWaiting(ctx context.Context, ids []string, plan *droppedJSON) error {
	sought := make(map[string]bool)
	for _, id := range ids {
		sought[id] = true
	}
	c.numbers = make(map[string]uint64)
	listing := outboxLsCommand{outboxCommand: c.outboxCommand}
	for e, err := range listing.events(ctx) {
		if err != nil {
			return err
		}
		if e.ID != nil && sought[*e.ID] {
			c.numbers[*e.ID] = e.Number
			delete(sought, *e.ID)
		}
		if len(sought) == 0 {
			break
		}
	}
	for _, id := range ids {
		if sought[id] {
			plan.Missing = append(plan.Missing, id)
		} else {
			plan.Matched = append(plan.Matched, id)
		}
	}
	return nil
}

// preview finds out which of the ids can be dropped.
func (c *outboxDropCommand) preview(ctx context.Context, ids []string) (*droppedJSON, error) {
	plan := &droppedJSON{Bucket: c.bucket, DryRun: c.dryRun, Matched: []string{}, Dropped: []string{}, Missing: []string{}}
	if c.waiting {
		return plan, c.findWaiting(ctx, ids, plan)
	}
	err := c.readWith(ctx, app.Read|app.Locked, func(_ app.Store, o admin.Outboxes) error {
		for _, id := range ids {
			if id == "" {
				plan.Missing = append(plan.Missing, id)
				continue
			}
			found, err := o.OutboxEvents(ctx, admin.OutboxQuery{Bucket: c.bucket, ID: id, Limit: 1})
			switch {
			case err != nil:
				return err
			case len(found.Events) == 0:
				plan.Missing = append(plan.Missing, id)
			default:
				plan.Matched = append(plan.Matched, id)
			}
		}
		return nil
	})
	return plan, err
}

func (c *outboxDropCommand) describe(plan *droppedJSON) string {
	return fmt.Sprintf("%s in %s would be dropped.", human.Plural(len(plan.Matched), c.state()+" event"), render.Escape(c.bucket))
}

func (c *outboxDropCommand) consent(ctx context.Context, plan *droppedJSON) error {
	if c.yes {
		return nil
	}
	fmt.Fprintf(c.Err, "%s\n", c.describe(plan))
	question := "A dropped event is never published. Drop?"
	if c.waiting {
		question = "Later events of the same aggregate are published without a dropped event. Drop?"
	}
	agreed, err := render.Confirm(ctx, c.In, c.Err, question)
	return app.Agreement(ctx, agreed, err, "nothing was dropped")
}

func (c *outboxDropCommand) carryOut(ctx context.Context, plan *droppedJSON) error {
	return c.write(ctx, plan.Matched, func(o admin.Outboxes, id string) error {
		var err error
		if c.waiting {
			err = o.DropWaitingEvent(ctx, c.bucket, id, c.numbers[id])
		} else {
			err = o.DropEvent(ctx, c.bucket, id)
		}
		switch {
		case err == nil:
			plan.Dropped = append(plan.Dropped, id)
		case errors.Is(err, outbox.ErrNotParked), errors.Is(err, outbox.ErrNotWaiting):
			plan.Missing = append(plan.Missing, id)
		default:
			return err
		}
		return nil
	})
}
