package patterns

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/outbox"
)

// outboxCommand is what the commands of an outbox share.
type outboxCommand struct {
	*app.App
	bucket  string
	checked bool // by warnBucket
}

func newOutboxCommand(a *app.App) *cobra.Command {
	return app.NewFamily(&cobra.Command{
		Use:   "outbox",
		Short: "List, retry and drop the events of an outbox",
		Long: `Manages outbox events that are waiting to be published or were parked
(dead-lettered) after a failure. The relay runs in the service.`,
		Example: `  idemctl outbox stats
  idemctl outbox ls --parked
  idemctl outbox retry --all`,
	}, newOutboxLsCommand(a), newOutboxStatsCommand(a), newOutboxRetryCommand(a), newOutboxDropCommand(a))
}

func (c *outboxCommand) addFlags(cmd *cobra.Command) {
	c.bucket = outbox.DefaultBucket
	cmd.Flags().Var(app.NewTextFlag("bucket", &c.bucket), "bucket", "`NAME` of the outbox's bucket")
	records.RejectRepeated(cmd, "bucket")
	_ = cmd.RegisterFlagCompletionFunc("bucket", c.completeBuckets)
}

func (c *outboxCommand) completeBuckets(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return records.Complete(c.App, cmd, func(ctx context.Context, s app.Store) (buckets []string) {
		if all, ok := admin.Internal.OutboxesOf(s); ok {
			found, _ := all.OutboxStats(ctx) //nolint:errcheck // then there is nothing to offer
			for _, o := range found {
				buckets = append(buckets, o.Bucket)
			}
		}
		return buckets
	})
}

// read runs fn on the service, or on the open file.
func (c *outboxCommand) read(ctx context.Context, fn func(s app.Store, o admin.Outboxes) error) error {
	return c.readWith(ctx, app.Read, fn)
}

func (c *outboxCommand) readWith(ctx context.Context, access app.Access, fn func(s app.Store, o admin.Outboxes) error) error {
	return c.Use(ctx, access, func(s app.Store) error {
		c.warnBucket(ctx, s)
		return bucketError(fn(s, app.Outboxes(s)))
	})
}

// warnBucket reports a --bucket that the store lacks. It is not an error, because an outbox appears with its first event.
func (c *outboxCommand) warnBucket(ctx context.Context, s app.Store) {
	if c.checked {
		return
	}
	c.checked = true
	all, err := app.Outboxes(s).OutboxStats(ctx)
	var names []string
	for _, o := range all {
		names = append(names, o.Bucket)
	}
	switch {
	case err != nil, slices.Contains(names, c.bucket):
	case len(names) > 0:
		c.Warn("--bucket: there is no outbox %q: the store has %s", c.bucket, strings.Join(app.QuoteAll(names), ", "))
	case c.bucket != outbox.DefaultBucket:
		c.Warn("--bucket: there is no outbox %q: the store has none", c.bucket)
	}
}

func bucketError(err error) error {
	if errors.Is(err, outbox.ErrInvalidConfig) {
		return app.Usage("--bucket: %w", err)
	}
	return err
}

// write runs fn for each id. It lets go of a file now and then.
func (c *outboxCommand) write(ctx context.Context, ids []string, fn func(o admin.Outboxes, id string) error) error {
	if len(ids) == 0 {
		return nil
	}
	return c.Turns(ctx, func(s app.Store) (more bool, err error) {
		c.warnBucket(ctx, s)
		err, ids = fn(app.Outboxes(s), ids[0]), ids[1:]
		return len(ids) > 0, bucketError(err)
	})
}

func newOutboxStatsCommand(a *app.App) *cobra.Command {
	c := &outboxCommand{App: a}
	cmd := &cobra.Command{
		Use:   "stats",
		Short: "Count waiting, parked and published events",
		Long: `Counts waiting and parked events, and shows why events wait and since when.
Published events and failed attempts are totals since the outbox was created.
Attempts during an outage of the receiver are not counted.`,
		Example: "  idemctl outbox stats\n  idemctl outbox stats --bucket mails -o json",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.stats(cmd.Context()) },
	}
	c.addFlags(cmd)
	return cmd
}

func (c *outboxCommand) stats(ctx context.Context) error {
	pr, err := c.NewPrinter("outbox stats")
	if err != nil {
		return err
	}
	var stats []admin.OutboxStats
	var now time.Time
	if err := c.read(ctx, func(s app.Store, o admin.Outboxes) (err error) {
		now, pr.Offset = s.Now(), shown.OffsetOfStore(ctx, s)
		stats, err = o.OutboxStats(ctx, c.bucket)
		return err
	}); err != nil {
		return err
	}
	in := stats[0]
	if pr.IsJSON() {
		pr.Offset.Convert(in.OldestCreatedAt, in.FailingSince)
		return pr.WriteJSON(c.Out, in)
	}
	b := app.NewBlock(pr, now)
	count := func(label string, n uint64) { b.Add(label, render.CountCell(int64(n))) }
	b.Add("Outbox", render.Bold.Text(c.bucket))
	count("Waiting", in.Waiting)
	if in.OldestCreatedAt != nil {
		b.Moment("Oldest", *in.OldestCreatedAt)
		b.Add("Lag", render.AgeCell(time.Duration(*in.LagMS)*time.Millisecond))
	}
	if in.FailingSince != nil {
		b.Moment("Failing since", *in.FailingSince)
	}
	b.Line("Error", *app.OrEmpty(in.Error))
	count("Parked", in.Parked)
	count("Published", in.Published)
	count("Failed attempts", in.FailedAttempts)
	return b.Render(c.Out, pr.Term)
}
