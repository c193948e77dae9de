package patterns

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/outbox"
)

// completeParked offers the ids of parked events.
func (c *outboxCommand) completeParked(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return c.completeIDs(cmd, true, args, prefix)
}

// completeIDs offers the ids of parked or of waiting events.
func (c *outboxCommand) completeIDs(cmd *cobra.Command, parked bool, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return records.Complete(c.App, cmd, func(ctx context.Context, s app.Store) (ids []string) {
		q := admin.OutboxQuery{Bucket: c.bucket, Parked: parked}
		for more := true; more && len(ids) < records.CompletionNames; more = q.After != "" {
			p, err := app.Outboxes(s).OutboxEvents(ctx, q)
			if err != nil {
				break
			}
			for _, e := range p.Events {
				if e.ID != nil && strings.HasPrefix(*e.ID, prefix) && !slices.Contains(args, *e.ID) {
					ids = append(ids, *e.ID)
				}
			}
			q.After = p.Next
		}
		return ids[:min(len(ids), records.CompletionNames)]
	})
}

type outboxRetryCommand struct {
	outboxCommand
	all bool
}

func newOutboxRetryCommand(a *app.App) *cobra.Command {
	c := &outboxRetryCommand{outboxCommand: outboxCommand{App: a}}
	cmd := &cobra.Command{
		Use:   "retry ID…",
		Short: "Requeue parked events",
		Long: `Moves parked events to the end of the outbox and resets their attempt counts.
The relay publishes them with the same ids.

Exit code 3 means that none of the ids is parked, 5 that some are not parked or
are invalid; the rest are requeued.`,
		Example: `  idemctl outbox retry 0199f0a2-7c1e-7b3a-9d52-2f6a1c0e4b11
  idemctl outbox retry --all`,
		Args:              c.checkArgs,
		ValidArgsFunction: c.completeParked,
		RunE:              func(cmd *cobra.Command, args []string) error { return c.retry(cmd.Context(), args) },
	}
	c.addFlags(cmd)
	cmd.Flags().BoolVar(&c.all, "all", false, "requeue all currently parked events, in commit order")
	return cmd
}

func (c *outboxRetryCommand) checkArgs(cmd *cobra.Command, ids []string) error {
	if !c.all {
		return cobra.MinimumNArgs(1)(cmd, ids)
	}
	if len(ids) > 0 {
		return app.Usage("--all cannot be combined with ids")
	}
	return nil
}

// selected returns the ids to requeue, in order.
func (c *outboxRetryCommand) selected(ctx context.Context, args []string) ([]string, error) {
	if !c.all {
		return unique(args), nil
	}
	began, err := c.storeTime(ctx)
	if err != nil {
		return nil, err
	}
	var plan kinds.RequeuePlan
	listing := outboxLsCommand{outboxCommand: c.outboxCommand, parked: true}
	for e, err := range listing.events(ctx) {
		if err != nil {
			return nil, err
		}
		plan.Add(e)
	}
	ended, err := c.storeTime(ctx)
	if err != nil {
		return nil, err
	}
	return plan.IDs(began, ended), nil
}

func (c *outboxRetryCommand) storeTime(ctx context.Context) (now time.Time, err error) {
	err = c.read(ctx, func(s app.Store, _ admin.Outboxes) error {
		now = s.Now()
		return nil
	})
	return now, err
}

// retriedJSON is what has become of the ids of a retry.
type retriedJSON struct {
	Bucket  string   `json:"bucket"`
	Retried []string `json:"retried"`
	Missing []string `json:"missing"`
	Refused []string `json:"refused"` // no events, see outbox.Outbox.ListParked
}

func (c *outboxRetryCommand) retry(ctx context.Context, args []string) error {
	pr, err := c.NewPrinter("outbox retry")
	if err != nil {
		return err
	}
	ids, err := c.selected(ctx, args)
	if err != nil {
		return err
	}
	r := retriedJSON{Bucket: c.bucket, Retried: []string{}, Missing: []string{}, Refused: []string{}}
	err = c.write(ctx, ids, func(o admin.Outboxes, id string) error {
		err := o.RetryEvent(ctx, c.bucket, id)
		switch {
		case err == nil:
			r.Retried = append(r.Retried, id)
		case errors.Is(err, outbox.ErrNotParked):
			r.Missing = append(r.Missing, id)
		case errors.Is(err, outbox.ErrInvalidEvent):
			r.Refused = append(r.Refused, id)
		default:
			return err
		}
		return nil
	})
	switch {
	case pr.IsJSON():
		err = errors.Join(err, pr.WriteJSON(c.Out, r))
	case len(ids) == 0:
		c.Note("No events are parked in %s.", render.Escape(c.bucket))
	case len(r.Retried) > 0:
		c.Note("Requeued %s at the end of %s.", human.Plural(len(r.Retried), "event"), render.Escape(c.bucket))
	}
	if errors.Is(err, idem.ErrFull) {
		c.Note("The remaining events stay parked. Let the relay publish the waiting ones, then repeat this command.")
	}
	if err != nil {
		return err
	}
	return unmatchedError("parked", len(r.Retried), r.Missing, r.Refused)
}

// unmatchedError is the exit code of a retry or a drop that has come to its end.
func unmatchedError(state string, done int, missing, refused []string) error {
	var reasons []string
	e := &app.ExitError{Code: app.ExitPartial}
	if len(missing) > 0 {
		reasons = append(reasons, "no "+state+" event matches "+strings.Join(app.QuoteAll(missing), ", "))
	}
	if len(refused) > 0 {
		reasons = append(reasons, strings.Join(app.QuoteAll(refused), ", ")+" cannot be published: not a valid event")
	}
	switch {
	case len(reasons) == 0:
		return nil
	case done == 0 && len(refused) == 0:
		e.Code = app.ExitNotFound
	case done == 0 && len(missing) == 0:
		e.Code = app.ExitFailure
	}
	e.Err = errors.New(strings.Join(reasons, "; "))
	return e
}

func unique(ids []string) []string {
	var once []string
	for _, id := range ids {
		if !slices.Contains(once, id) {
			once = append(once, id)
		}
	}
	return once
}
