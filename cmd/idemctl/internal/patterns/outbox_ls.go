package patterns

import (
	"context"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/outbox"
)

type outboxLsCommand struct {
	outboxCommand
	parked  bool
	payload bool
	limit   int
	after   uint64
	oldest  *admin.OutboxEvent // the first event that was listed
}

const (
	// What is read of an outbox in one opening of the file is bounded like a page
	// of records, which begins small, and by the payloads that are kept.
	firstOutboxPage = 256
	outboxPage      = 4096
	outboxKeepSize  = 32 << 20
)

func newOutboxLsCommand(a *app.App) *cobra.Command {
	c := &outboxLsCommand{outboxCommand: outboxCommand{App: a}}
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List events",
		Long: `Lists waiting events in commit order, or with --parked, parked events in id
order. Payloads and header values are shown only with -o json --payload.

-o name prints ids for retry and drop. Unreadable events are listed with their
errors, and the exit code is then 1.`,
		Example: `  idemctl outbox ls
  idemctl outbox ls --parked -o wide
  idemctl outbox ls --after 5120 --limit 1000 -o jsonl --payload`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	c.addFlags(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&c.parked, "parked", false, "list parked events")
	records.AddLimit(cmd, &c.limit, "events")
	flags.Uint64Var(&c.after, "after", 0, "start after this event `NUMBER`, to continue a previous listing")
	flags.BoolVar(&c.payload, "payload", false, "with -o json or jsonl: payloads in base64, and the values of headers")
	return cmd
}

func (c *outboxLsCommand) run(ctx context.Context) error {
	pr, err := c.NewPrinter("outbox ls")
	switch {
	case err != nil:
		return err
	case c.payload && !pr.IsJSON():
		return app.Usage("--payload requires -o json or -o jsonl")
	case c.parked && c.after > 0:
		return app.Usage("--after applies only to waiting events: parked events are ordered by id")
	}
	c.limit = records.Limit(c.limit, pr.Term)
	var now time.Time
	var in admin.OutboxStats
	if err := c.read(ctx, func(s app.Store, o admin.Outboxes) error {
		now, pr.Offset = s.Now(), shown.OffsetOfStore(ctx, s)
		if stats, err := o.OutboxStats(ctx, c.bucket); err == nil { // a note must not fail the list
			in = stats[0]
		}
		return nil
	}); err != nil {
		return err // before anything is printed
	}
	out, err := render.NewRecords(c.Out, pr.Options(c.App), c.view(pr, now))
	if err != nil {
		return app.Usage("%w", err)
	}
	found, err := c.print(ctx, out, pr)
	if err != nil {
		_ = out.Flush() // the first error is the one to tell
		return err
	}
	if err := out.Close(); err != nil {
		return err
	}
	c.footer(out.Count(), found)
	forPeople := pr.Format == render.FormatTable || pr.Format == render.FormatWide
	if forPeople && !c.parked {
		c.noteBacklog(out.Count(), &in, pr, now)
	}
	if found.Damaged > 0 {
		return app.Fail(app.ExitFailure, "", "%s cannot be read", human.Plural(found.Damaged, "event"))
	}
	return nil
}

func (c *outboxLsCommand) print(ctx context.Context, out *render.Records[admin.OutboxEvent], pr app.Printer) (records.Listed, error) {
	var found records.Listed
	for e, err := range c.events(ctx) {
		if err != nil {
			return found, err
		}
		if c.limit > 0 && out.Count() == c.limit {
			found.Cut = true
			break
		}
		if c.oldest == nil {
			c.oldest = &e
		}
		if found.Last = strconv.FormatUint(e.Number, 10); e.Problem != nil {
			found.Damaged++
		}
		if pr.Format == render.FormatName && e.ID == nil {
			continue // a name that is empty would be an argument to what reads the list
		}
		if err := out.Write(e); err != nil {
			return found, err
		}
	}
	return found, ctx.Err()
}

func (c *outboxLsCommand) footer(count int, found records.Listed) {
	what := "waiting"
	if c.parked {
		what = "parked"
	}
	switch {
	case count == 0 && found.Damaged == 0:
		c.Note("No events are %s in %s.", what, render.Escape(c.bucket))
	case found.Cut && c.parked:
		c.Note("first %s parked in %s; --limit 0 lists all", human.Plural(count, "event"), render.Escape(c.bucket))
	case found.Cut:
		c.Note("first %s waiting in %s; continue with --after %s", human.Plural(count, "event"), render.Escape(c.bucket), found.Last)
	}
}

// noteBacklog points to what a list of waiting events does not show.
func (c *outboxLsCommand) noteBacklog(listed int, in *admin.OutboxStats, pr app.Printer, now time.Time) {
	if in.Error != nil {
		since := ""
		if in.FailingSince != nil {
			since = " since " + pr.Moment(*in.FailingSince, now)
		}
		c.Note("Publishing has been failing%s: %s", since, render.Escape(*in.Error))
	}
	if listed > 0 {
		c.noteOldest()
	}
	if in.Parked > 0 {
		c.Note("%s has %s, which --parked lists.", render.Escape(c.bucket), human.Plural(int(in.Parked), "parked event"))
	}
}

// noteOldest names the oldest event. It is the first of its aggregate, and one that can never be
// published ends up in its place.
func (c *outboxLsCommand) noteOldest() {
	e := c.oldest
	if c.after > 0 || e.ID == nil {
		return
	}
	command := "outbox drop --waiting "
	if c.bucket != outbox.DefaultBucket {
		command += app.FlagHint("--bucket", c.bucket) + " "
	}
	if strings.HasPrefix(*e.ID, "-") {
		command += "-- "
	}
	aggregate := *app.OrEmpty(e.AggregateType) + "/" + *app.OrEmpty(e.AggregateID)
	c.Note("The oldest, %s, holds back any later events of %s. If it can never be published, this gives it up for good:\n  %s",
		render.Escape(*e.ID), render.Escape(aggregate), c.Hint(command+render.ShellQuote(*e.ID)))
}

// events yields them. It holds a file only while it reads a page of them, never while the caller prints.
func (c *outboxLsCommand) events(ctx context.Context) iter.Seq2[admin.OutboxEvent, error] {
	return func(yield func(admin.OutboxEvent, error) bool) {
		q := admin.OutboxQuery{Bucket: c.bucket, Parked: c.parked, Payloads: c.payload}
		if c.after > 0 {
			q.After = strconv.FormatUint(c.after, 10)
		}
		q.Limit = firstOutboxPage
		if c.limit > 0 {
			q.Limit = min(q.Limit, c.limit+1) // one more tells that there is more
		}
		for more := true; more; more = q.After != "" {
			page, err := c.page(ctx, &q)
			q.Limit = min(4*q.Limit, outboxPage)
			for _, e := range page {
				if !yield(e, nil) {
					return
				}
			}
			if err == nil && q.After != "" && !retry.Sleep(ctx, app.YieldTime) {
				err = context.Cause(ctx)
			}
			if err != nil {
				yield(admin.OutboxEvent{}, err)
				return
			}
		}
	}
}

// page reads events until one of the bounds is reached, and leaves in q where to go on.
func (c *outboxLsCommand) page(ctx context.Context, q *admin.OutboxQuery) (page []admin.OutboxEvent, err error) {
	err = c.read(ctx, func(_ app.Store, o admin.Outboxes) error {
		kept, began := 0, time.Now()
		for {
			part, err := o.OutboxEvents(ctx, *q)
			if err != nil {
				return err
			}
			for _, e := range part.Events {
				if page = append(page, e); c.payload {
					kept += e.PayloadBytes
				}
			}
			q.After = part.Next
			if q.After == "" || len(page) >= q.Limit || kept >= outboxKeepSize || time.Since(began) > app.PageTime {
				return nil
			}
		}
	})
	return page, err
}
