package app

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Printer is how one command prints: the stream, the format and the times.
type Printer struct {
	Term   render.Terminal
	Format render.Format
	Times  render.TimeFormat
	// Offset converts the store times that the methods take. A command sets it once it has opened the store.
	Offset shown.ClockOffset
}

// OutputFormats are what -o takes, by command.
func OutputFormats(command string) []render.Format {
	switch command {
	case "ls", "get", "outbox ls":
		return []render.Format{
			render.FormatTable, render.FormatWide, render.FormatJSON, render.FormatJSONL, render.FormatCSV, render.FormatName,
		}
	case "tail": // it has no end, as a document would need
		return []render.Format{render.FormatTable, render.FormatJSONL}
	case "purge", "extend":
		return []render.Format{render.FormatTable, render.FormatWide, render.FormatJSON, render.FormatJSONL, render.FormatName}
	case "resolve":
		return []render.Format{render.FormatTable, render.FormatName}
	case "run", "reset-journal", "reset-clock", "proxy", "token consume", "snapshot", "export", "metrics", "ui": // what they print is the command's, or a sentence
		return []render.Format{render.FormatTable}
	}
	return []render.Format{render.FormatTable, render.FormatWide, render.FormatJSON, render.FormatJSONL}
}

// NewPrinter reads the global flags that say how a command is to print.
func (a *App) NewPrinter(command string) (Printer, error) {
	var pr Printer
	var err error
	if pr.Term, err = render.Detect(a.Out, a.Getenv, a.Flags.Color); err != nil {
		return pr, Usage("%w", err)
	}
	if pr.Format, err = render.ParseFormat(a.Flags.Output); err != nil {
		return pr, Usage("%w", err)
	}
	if pr.Times, err = render.ParseTimeFormat(a.Flags.Time, pr.Term); err != nil {
		return pr, Usage("%w", err)
	}
	if allowed := OutputFormats(command); !slices.Contains(allowed, pr.Format) {
		var names []string
		for _, f := range allowed {
			names = append(names, string(f))
		}
		return pr, Usage("-o %s is not available here: %s has %s", pr.Format, command, strings.Join(names, ", "))
	}
	return pr, nil
}

// Options are those of a list.
func (pr Printer) Options(a *App) render.Options {
	return render.Options{Terminal: pr.Term, Format: pr.Format, Header: a.Flags.Header, Full: a.Flags.Full}
}

// IsJSON reports whether one JSON document is asked for.
func (pr Printer) IsJSON() bool {
	return pr.Format == render.FormatJSON || pr.Format == render.FormatJSONL
}

// WriteJSON prints one document: indented for eyes, one line with -o jsonl.
func (pr Printer) WriteJSON(w io.Writer, v any) error {
	term := pr.Term
	if pr.Format == render.FormatJSONL {
		term = render.Terminal{}
	}
	return render.WriteJSON(w, term, v)
}

// Time shows a store time in the chosen format.
func (pr Printer) Time(t, now time.Time) string {
	if pr.Times != render.TimeRelative {
		t = pr.Offset.Wall(t)
	}
	return pr.Times.Format(t, now)
}

// JSONTime is a store time in JSON.
func (pr Printer) JSONTime(t time.Time) *string { return admin.Time(pr.Offset.Wall(t)) }

// TimeCell is a time in a list.
func (pr Printer) TimeCell(t, now time.Time) render.Cell {
	if t.IsZero() {
		return render.NoCell()
	}
	return render.Text(pr.Time(t, now))
}

// Moment is a time with, on a terminal, how long ago that is.
func (pr Printer) Moment(t, now time.Time) string {
	switch {
	case t.IsZero():
		return ""
	case pr.Times == render.TimeRelative && pr.Term.IsTTY && !expiry.IsForever(t):
		return pr.Offset.Format(t) + " (" + human.Relative(t, now) + ")"
	}
	return pr.Time(t, now)
}
