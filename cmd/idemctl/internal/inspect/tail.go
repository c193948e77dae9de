package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/spell"
	"github.com/idembolt/idem/internal/human"
)

type tailCommand struct {
	*app.App
	prefix string
	events []string
	kinds  []string
}

func newTailCommand(a *app.App) *cobra.Command {
	c := &tailCommand{App: a}
	cmd := &cobra.Command{
		Use:     "tail [PREFIX]",
		GroupID: app.GroupInspect,
		Short:   "Stream events from a running service",
		Long: `Prints the outcome of each new call, optionally only for keys that begin with
PREFIX, until Ctrl-C or until the service stops. It never blocks the service: if
it falls behind, it reports an error and exits with 5. The service queues up to
16,384 events after applying the filters, so a narrower filter helps. Calls of
idemctl run on the same store are included.`,
		Example: `  idemctl tail
  idemctl tail charge/ --event failed,interrupted,mismatch
  bash -o pipefail -c 'idemctl tail -o jsonl | jq -r "select(.ran_ms > 1000).key"'`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				c.prefix = args[0]
			}
			return c.run(cmd.Context())
		},
		ValidArgsFunction: records.CompleteKeys(a),
	}
	cmd.Flags().BoolP("follow", "f", false, "no effect: tail always follows")
	app.AddList(cmd, "event", &c.events, "only these `EVENTS`: "+strings.Join(eventNames(), ", "), eventNames()...)
	app.AddList(cmd, "kind", &c.kinds, "only for records of these `KINDS`: "+strings.Join(records.KindNames(), ", ")+", or your own")
	_ = cmd.RegisterFlagCompletionFunc("event", cobra.FixedCompletions(eventNames(), cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(records.KindNames(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func eventNames() []string {
	var names []string
	for _, kind := range idem.EventKinds() {
		names = append(names, kind.String())
	}
	return names
}

func (c *tailCommand) run(ctx context.Context) error {
	pr, err := c.NewPrinter("tail")
	if err != nil {
		return err
	}
	kinds := make([]idem.EventKind, len(c.events))
	for i, name := range c.events {
		if kinds[i].UnmarshalText([]byte(name)) != nil {
			return app.Usage("--event: unknown event %q: use %s", name, strings.Join(eventNames(), ", "))
		}
	}
	for _, kind := range c.kinds {
		if hint := spell.Suggest(kind, records.KindNames()); hint != "" && !slices.Contains(records.KindNames(), kind) {
			c.Note("--kind: %q is not a built-in kind%s", kind, hint)
		}
	}
	service, err := c.DialService(ctx)
	if err != nil {
		return err
	}
	defer service.Close()
	events := service.Events(ctx, admin.OnlyPrefix(c.prefix), admin.OnlyEvents(kinds...), admin.OnlyRecordKinds(c.kinds...))
	if info, err := service.Info(ctx); err == nil {
		c.Note("Following %s. Press Ctrl-C to stop.", render.Escape(records.StoreName(&info)))
	}
	for e, err := range events {
		if errors.Is(err, admin.ErrBehind) {
			return app.Fail(app.ExitPartial, c.Hint("tail --event failed,interrupted"), "%w", err)
		}
		if err != nil {
			return app.ServiceError(ctx, err)
		}
		if err := c.print(pr, &e); err != nil {
			return err
		}
	}
	return nil
}

// print writes a line.
func (c *tailCommand) print(pr app.Printer, e *admin.Event) error {
	if pr.IsJSON() {
		return pr.WriteJSON(c.Out, e)
	}
	at, err := time.Parse(time.RFC3339Nano, e.At)
	if err != nil {
		return fmt.Errorf("the service sent an invalid time %q: %w", e.At, err)
	}
	if !pr.Term.IsTTY {
		row := render.Table{Columns: make([]render.Column, 5)}
		took := render.NoCell()
		if e.RanMS > 0 {
			took = render.AgeCell(ran(e))
		}
		row.AddRow(render.Text(pr.Times.Format(at, at)), render.Text(e.Kind.String()), app.OrNone(e.Key), took, app.OrNone(why(e)))
		return row.Render(c.Out, pr.Term)
	}
	clock := at.Local().Format(time.TimeOnly)
	if c.Flags.Time != "" && pr.Times != render.TimeRelative { // every event is from now
		clock = pr.Times.Format(at, at)
	}
	var notes []string
	if e.RanMS > 0 {
		notes = append(notes, "took "+human.Age(ran(e)))
	}
	if text := why(e); text != "" {
		notes = append(notes, text)
	}
	line := clock + "  " + pr.Term.Paint(eventStyle(e.Kind), fmt.Sprintf("%-11s", e.Kind)) + "  " + render.Escape(cmp.Or(e.Key, "-"))
	if len(notes) > 0 {
		line += "  " + pr.Term.Paint(render.Dim, render.Escape(strings.Join(notes, ", ")))
	}
	_, err = fmt.Fprintln(c.Out, line)
	return err
}

func ran(e *admin.Event) time.Duration { return time.Duration(e.RanMS * float64(time.Millisecond)) }

// why says what there is to know beside the kind of an event.
func why(e *admin.Event) string {
	var notes []string
	add := func(is bool, format string, args ...any) {
		if is {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}
	add(e.Count > 0, "%s", human.Plural(e.Count, "record"))
	add(e.Attempt > 1, "attempt %d", e.Attempt)
	add(e.WaitedMS >= 1, "waited %s", human.Age(time.Duration(e.WaitedMS)*time.Millisecond))
	if len(e.Parts) > 0 {
		add(true, "differs in %s", strings.Join(e.Parts, ", "))
	} else { // errors begin with the key and what happened, which the line says already
		text := strings.TrimPrefix(e.Error, strconv.Quote(e.Key)+" ")
		add(text != "", "%s", strings.TrimPrefix(text, e.Kind.String()+": "))
	}
	return strings.Join(notes, ", ")
}

func eventStyle(kind idem.EventKind) render.Style {
	switch kind {
	case idem.EventExecuted:
		return render.Green
	case idem.EventFailed, idem.EventInterrupted, idem.EventLeaseLost, idem.EventStoreError:
		return render.Red
	case idem.EventReplayed, idem.EventExpired:
		return render.Dim
	}
	return render.Yellow
}
