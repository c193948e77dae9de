package inspect

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/platform/proc"
)

// top prints what was watched.
func (p *page) top(w watched) {
	now := w.last()
	size := ""
	if records.HasFile(&now.info) {
		size = human.Bytes(now.info.FileBytes) + ", " + human.Plural(int(now.info.Records), "stored entry") + ", "
	}
	p.Line("%s   open in pid %d (%s), %s%s", render.Escape(records.StoreName(&now.info)), now.service.PID,
		render.Escape(cmp.Or(now.service.Command, "-")), size, now.at.Format(time.TimeOnly))
	p.rates(w)
	p.running(now)
	if i := now.attempts.Interrupted; i != nil && i.Count > 0 {
		p.Line("\n%s interrupted, the first record expires %s: %s", app.WereAre(int64(i.Count), "attempt"),
			human.Relative(i.SettleBy, now.now), p.App.Hint("ls --state interrupted"))
	}
	for _, warning := range now.info.Warnings {
		p.Line("%s", p.Printer.Term.Paint(render.Yellow, render.Escape(p.App.WithStore(warning))))
	}
}

func (p *page) rates(w watched) {
	recent := w.window()
	events := recent.events()
	t := render.Table{Columns: []render.Column{{Name: "outcome"}, {Name: "per second", Right: true}, {Name: "since start", Right: true}, {}}}
	for _, kind := range idem.EventKinds() {
		total := w.last().counters.Of(kind)
		if total == 0 {
			continue
		}
		rate := strconv.FormatFloat(recent.rate(events.Events[kind]), 'f', 1, 64)
		trend := ""
		if p.Printer.Term.IsTTY && len(w) > 2 {
			trend = render.Spark(w.trend(kind))
		}
		t.AddRow(eventStyle(kind).Text(kind.String()), render.Text(rate), render.CountCell(int64(total)), render.Text(trend))
	}
	p.Line("")
	if t.Len() == 0 {
		p.Line("No calls yet.")
		return
	}
	p.Table(&t)
	if p.Printer.Term.IsTTY && w.last().counters.Released > 0 {
		p.Line("released: the work failed, and the next call retries it")
	}
	p.Line("replay rate %s, %s since start", render.Percent(int64(events.Events[idem.EventReplayed]), int64(events.Answered())),
		render.Percent(int64(w.last().counters.Replayed), int64(watched{{}, *w.last()}.events().Answered())))
	if events.Ran.Count() > 0 {
		p.Line("run time  %s", records.Percentiles(events.Ran))
	}
}

func (p *page) running(now *sample) {
	p.Heading(human.Plural(now.attempts.InProgress, "attempt") + " in progress")
	if len(now.attempts.List) == 0 {
		return
	}
	t := render.Table{Columns: []render.Column{{Name: "key", Key: true}, {Name: "age"}, {Name: "lease"}, {Name: "attempt", Right: true}, {Name: "owner"}}}
	for _, r := range now.attempts.List {
		t.AddRow(render.Text(r.Key), render.AgeCell(now.now.Sub(timeOf(r.StartedAt))), p.Printer.TimeCell(timeOf(r.LeaseUntil), now.now),
			render.CountCell(int64(r.Attempt)), ownerCell(*app.OrEmpty(r.Owner)))
	}
	p.Table(&t)
	if more := now.attempts.InProgress - len(now.attempts.List); more > 0 {
		p.Line("…and %s newer", human.Count(int64(more)))
	}
}

// ownerCell names the process of a running attempt.
func ownerCell(owner string) render.Cell {
	if id, err := proc.ParseID(proc.OfOwner(owner)); err == nil {
		return render.Cell{Text: fmt.Sprintf("pid %d", id.PID()), Piped: owner}
	}
	return render.Cell{Text: "the service", Piped: owner}
}

// timeOf reads a time in JSON; what is none is the zero time.
func timeOf(text *string) time.Time {
	t, _ := time.Parse(time.RFC3339Nano, *app.OrEmpty(text)) //nolint:errcheck // see above
	return t
}

// topJSON is top in JSON; docs/json.md describes it.
type topJSON struct {
	At          *string                  `json:"at"`
	Seconds     float64                  `json:"seconds"`
	PerSecond   map[string]float64       `json:"per_second"`
	HitRate     *float64                 `json:"hit_rate"`
	RanMS       *records.PercentilesJSON `json:"ran_ms"`
	File        idem.BoltInfo            `json:"file"`
	InProgress  int                      `json:"in_progress"`
	Attempts    []admin.Record           `json:"attempts"`
	Interrupted *admin.Interrupted       `json:"interrupted"`
}

func newTopJSON(w watched) topJSON {
	now, events := w.last(), w.events()
	j := topJSON{
		At: admin.Time(now.at), Seconds: now.at.Sub(w[0].at).Seconds(), PerSecond: make(map[string]float64), HitRate: records.NewActivityJSON(events).HitRate,
		RanMS: records.NewPercentilesJSON(events.Ran),
		File:  now.info, InProgress: now.attempts.InProgress, Attempts: now.attempts.List, Interrupted: now.attempts.Interrupted,
	}
	for kind, n := range events.Events {
		j.PerSecond[kind.String()] = w.rate(n)
	}
	return j
}

// page prints what was watched.
type page struct{ *app.Page }
