package patterns

import (
	"slices"
	"strconv"
	"time"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// view says how an event looks in a list.
func (c *outboxLsCommand) view(pr app.Printer, now time.Time) render.View[admin.OutboxEvent] {
	type event = admin.OutboxEvent
	type field = render.Field[event]
	text := func(name string, of func(e *event) *string) field {
		return field{Column: render.Column{Name: name, Flex: true}, Cell: func(e event) render.Cell { return app.OrNone(*app.OrEmpty(of(&e))) }}
	}
	at := func(name string, of func(e *event) *time.Time) field {
		return field{Column: render.Column{Name: name, Spare: 1}, Cell: func(e event) render.Cell {
			if t := of(&e); t != nil {
				return pr.TimeCell(*t, now)
			}
			return render.NoCell()
		}}
	}
	number := func(name string, cell func(int64) render.Cell, of func(e *event) int) field {
		return field{Column: render.Column{Name: name, Right: true, Spare: 2}, Cell: func(e event) render.Cell {
			if e.Problem != nil {
				return render.NoCell()
			}
			return cell(int64(of(&e)))
		}}
	}
	fault := text("error", func(e *event) *string {
		if e.Problem != nil {
			return app.Optional("unreadable: " + *e.Problem)
		}
		return e.Error
	})
	aggregate := text("aggregate", func(e *event) *string {
		if e.AggregateType == nil {
			return nil
		}
		return app.Optional(*e.AggregateType + "/" + *app.OrEmpty(e.AggregateID))
	})
	aggregate.CSVName = "-"
	trace := text("trace", func(e *event) *string { return e.TraceID })
	trace.Wide = true
	id := text("id", func(e *event) *string { return e.ID })
	id.Key = true
	fields := []field{
		{Column: render.Column{Name: "number", Right: true}, Cell: func(e event) render.Cell { return numberCell(e.Number) }},
		id,
		aggregate,
		{CSVName: "aggregate_type", Cell: func(e event) render.Cell { return render.Text(*app.OrEmpty(e.AggregateType)) }},
		{CSVName: "aggregate_id", Cell: func(e event) render.Cell { return render.Text(*app.OrEmpty(e.AggregateID)) }},
		text("type", func(e *event) *string { return e.Type }),
		at("created", func(e *event) *time.Time { return e.CreatedAt }),
		number("attempts", render.CountCell, func(e *event) int { return e.Attempts }),
		number("payload", render.BytesCell, func(e *event) int { return e.PayloadBytes }),
	}
	if c.parked {
		fields = slices.Insert(fields, 7, at("parked", func(e *event) *time.Time { return e.ParkedAt }))
	}
	return render.View[event]{
		Name:   func(e event) string { return *app.OrEmpty(e.ID) },
		Fields: append(fields, fault, trace),
		JSON: func(e event) any {
			pr.Offset.Convert(e.CreatedAt, e.FailingSince, e.ParkedAt)
			return e
		},
	}
}

// numberCell has no separators: it is what --after takes.
func numberCell(n uint64) render.Cell {
	if n == 0 {
		return render.NoCell()
	}
	return render.Text(strconv.FormatUint(n, 10))
}
