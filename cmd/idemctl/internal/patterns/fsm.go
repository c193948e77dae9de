package patterns

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/fsm"
)

func newFSMCommand(a *app.App) *cobra.Command {
	return app.NewFamily(&cobra.Command{
		Use:   "fsm",
		Short: "Inspect state machines",
		Long: `Inspects objects managed by package fsm. The store holds their states and
histories, but not the machine's definition.`,
		Example: `  idemctl fsm show orders/o-1042
  idemctl ls orders/ --kind fsm -o wide`,
	}, newFSMShowCommand(a))
}

func newFSMShowCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show KEY",
		Short: "Show the state of an object and its history",
		Long: `Shows an object's state and transitions, oldest first. Payloads are shown by
size only; idemctl get --value prints the whole value.

For a diagram, call Machine.Mermaid or Machine.SVG in your program.`,
		Example: `  idemctl fsm show orders/o-1042`,
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return showFSM(cmd.Context(), a, args[0]) },

		ValidArgsFunction: records.CompleteKind(a, "fsm"),
	}
}

func showFSM(ctx context.Context, a *app.App, text string) error {
	key, err := idem.ParseKey(text)
	if err != nil {
		return err
	}
	pr, err := a.NewPrinter("fsm show")
	if err != nil {
		return err
	}
	e, now, err := records.Find(ctx, a, key)
	switch {
	case err != nil:
		return err
	case e.Kind != "fsm":
		return app.Fail(app.ExitFailure, a.KeyHint("get", key, ""), "%q is not a state machine: its kind is %q", key.String(), e.Kind)
	}
	in, err := fsm.Describe(e.Record)
	if err != nil { // which may quote the value
		return app.Fail(app.ExitFailure, a.KeyHint("get", key, ""), "%q cannot be read: %s", key.String(), e.Detail.Members["problem"])
	}
	if pr.Offset = e.Offset; pr.IsJSON() {
		j := e.Detail.Members
		j["key"], j["version"] = key.String(), in.Version
		j["created_at"], j["updated_at"], j["expires_at"] = pr.JSONTime(in.CreatedAt), pr.JSONTime(in.UpdatedAt), pr.JSONTime(in.ExpiresAt)
		return pr.WriteJSON(a.Out, j)
	}
	p := app.NewPage(a, pr)
	printFSM(p, key, &in, now)
	return p.Err
}

// printFSM shows an object: what it is, and under that its history.
func printFSM(p *app.Page, key idem.Key, in *fsm.Instance, now time.Time) {
	b := app.NewBlock(p.Printer, now)
	b.Add("Key", render.Bold.Text(key.String()))
	b.Add("State", render.Bold.Text(in.State))
	b.Line("Definition", in.Definition)
	b.Moment("Created", in.CreatedAt)
	b.Moment("Updated", in.UpdatedAt)
	b.Moment("Expires", in.ExpiresAt)
	b.Add("Transitions", render.CountCell(int64(in.Dropped+len(in.History))))
	if in.Dropped > 0 {
		b.Add("Not kept", render.CountCell(int64(in.Dropped)))
	}
	if p.Err = b.Render(p.Out, p.Printer.Term); len(in.History) == 0 {
		return
	}
	p.Line("")
	t := render.Table{Columns: []render.Column{
		{Name: "step", Right: true}, {Name: "from", Flex: true}, {Name: "to", Flex: true}, {Name: "at"},
		{Name: "trace", Flex: true}, {Name: "payload", Right: true},
	}}
	for i, s := range in.History {
		payload := render.NoCell()
		if len(s.Payload) > 0 {
			payload = render.BytesCell(int64(len(s.Payload)))
		}
		t.AddRow(render.CountCell(int64(in.Dropped+i+1)), render.Text(s.From), render.Text(s.To), p.Printer.TimeCell(s.At, now), app.OrNone(s.TraceID), payload)
	}
	p.Table(&t)
}
