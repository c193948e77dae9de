package report

import (
	"cmp"
	"strings"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// exampleColumn names the column that holds one key of a group of errors.
const exampleColumn = "example"

// errorColumn wraps, because the cause may be anywhere in an error.
func errorColumn() render.Column { return render.Column{Name: "error", Flex: true, Wrap: true} }

// newErrorTable returns an empty table of errors. If an error can have several rows, only their examples distinguish them, so a narrow
// terminal keeps that column.
func newErrorTable(errorsRepeat bool) section {
	example := render.Column{Name: exampleColumn, Spare: 1}
	if errorsRepeat {
		example = render.Column{Name: exampleColumn, Flex: true}
	}
	return section{columns: []render.Column{number("count"), {Name: "state"}, errorColumn(), example, records.LabelColumn()}}
}

// addErrors adds up to most groups to a table of newErrorTable, and a row with the label rest for all others.
func addErrors(t *section, c *summary.Causes, most int, rest string) {
	other := c.OtherErrors
	for i, g := range c.Errors {
		if i >= most {
			other += g.Count
			continue
		}
		t.addRow(render.CountCell(g.Count), records.StateStyle(g.State).Text(g.State), render.Text(g.Text()), render.Text(g.Example), labelCell(g.ExampleLabel))
	}
	if other > 0 {
		t.addRow(render.CountCell(other), render.NoCell(), render.Text(rest), render.NoCell(), render.NoCell())
	}
}

func (v view) errors(most int) section {
	if len(v.Errors) == 0 {
		return section{}
	}
	t := newErrorTable(false)
	t.title, t.command = "Most frequent errors", v.errorHint(v.Errors[0])
	addErrors(&t, &v.Causes, most, "other errors")
	t.dropColumns(func(name string, _ bool) bool { return name == "state" && !v.app.Flags.Full })
	return t
}

// healed lists the errors within --since that a success has followed.
func (v view) healed(most int) section {
	if len(v.Healed.Errors) == 0 {
		return section{}
	}
	f := v.hintFilter()
	f.States, f.Contains = []string{string(shown.Completed)}, cmp.Or(f.Contains, v.Healed.Errors[0].Literal())
	t := newErrorTable(false)
	t.title, t.command = "Errors that have healed", v.app.Hint("ls "+render.Printable(f.String()))
	addErrors(&t, &v.Healed, most, "other errors")
	t.dropColumns(func(name string, _ bool) bool { return name == "state" })
	return t
}

// errorHint is the command that lists the keys of a group. It may list others too, but none outside the selection.
func (v view) errorHint(g *summary.ErrorGroup) string {
	if g.Changed() {
		scope, _, _ := strings.Cut(g.Example, "/")
		return v.app.Hint("stats " + app.FlagHint("--scope", scope))
	}
	f := v.hintFilter()
	if f.Error = cmp.Or(f.Error, g.Literal()); f.Error == "" {
		return v.listHint(v.app, "", g.State, admin.StateRetryable)
	}
	return v.app.Hint("ls " + render.Printable(f.String()))
}
