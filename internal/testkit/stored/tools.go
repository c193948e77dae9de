package stored

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem"
	gobatch "github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/convention/period"
)

// tools returns the cases of what a Go tool stores: labels, batches, periods and changed inputs.
func tools() Cases {
	cases := Cases{
		"label-completed":   labelled(nil),
		"label-interrupted": labelled(idem.Unknown(errWork)),
		"go-batch":          goBatch,
		"go-batch-period":   goBatchInPeriod,
		"go-changed-input":  changedInput,
	}
	zones := map[string]*time.Location{
		"utc":     time.UTC,
		"named":   time.FixedZone("Asia/Kolkata", 19800),
		"unnamed": time.FixedZone("", -7200),
	}
	for _, length := range []string{"15m", "6h", "hour", "day", "3d", "week", "month", "year"} {
		for name, zone := range zones {
			cases["go-period-"+length+"-"+name] = goPeriod(length, zone)
		}
	}
	return cases
}

func labelled(outcome error) func(*Run) {
	const label = "Rechnung für März/2.pdf"
	return func(r *Run) {
		work := &effects{run: r}
		res, err := work.attempt(outcome, idem.WithLabel(label))
		work.expectOnce("pay")
		r.Observe(res.Value, err)
		expect(r, "label", r.record().Label, label)
	}
}

// changedInput stores the result of a second input, which has replaced that of the first.
func changedInput(r *Run) {
	call := func(input int) string {
		res, err := idem.Do(r.Context(), r.Guard, r.Key, input, func(ctx context.Context, _ *idem.Attempt) (string, error) {
			return r.work(ctx)
		}, idem.WithRerunOnChange())
		Check(r.T, err)
		return res.Value
	}
	if r.Writing {
		call(1)
	}
	expect(r, "the last input", call(2), "original")
	expect(r, "has its arrival", r.record().ArrivedAt.IsZero(), false)
	if !r.Writing {
		expect(r, "the replaced input", call(1), r.Effect())
	}
}

// inPeriod returns the context of a job that began at a fixed time. Calls with it take that job's
// period, whatever the wall clock shows.
func (r *Run) inPeriod(length string, zone *time.Location) context.Context {
	unit, err := period.ParseUnit(length)
	Check(r.T, err)
	began := time.Date(2027, time.January, 3, 23, 50, 0, 0, time.UTC) // in the last week of 2026
	job, err := period.Schedule{Unit: unit, Zone: period.ZoneAt(zone)}.Begin(r.Context(), began)
	Check(r.T, err)
	ctx, leave := job.Enter(r.Context())
	r.Cleanup(leave)
	return ctx
}

func goPeriod(length string, zone *time.Location) func(*Run) {
	return func(r *Run) {
		res, err := idem.Do(r.inPeriod(length, zone), r.Guard, r.Key, nil, func(ctx context.Context, _ *idem.Attempt) (string, error) {
			return r.work(ctx)
		}, idem.WithOncePer(length, zone))
		Check(r.T, err)
		r.Observe(res.Record.Key)
		expect(r, "result", res.Value, "original")
	}
}

// runBatch calls a batch of orders, whose addresses decide how they end while the store is being
// written.
func (e *effects) runBatch(ctx context.Context, orders []order, opts ...gobatch.Option) {
	r := e.run
	outcomes := map[string]error{"failed": errWork, "final": idem.Permanent(errWork), "unknown": idem.Unknown(errWork)}
	send := func(_ context.Context, o order) (string, error) {
		e.done = append(e.done, o.Email)
		if r.Writing {
			return r.Effect(), outcomes[o.Email]
		}
		return r.Effect(), nil
	}
	results := map[string]string{}
	report := gobatch.OnItem(func(it gobatch.Item[order, string]) error {
		value, _ := it.Result(ctx) // the status shows whether there is one
		results[it.Key.String()] = string(it.Status) + " " + value
		return nil
	})
	id := func(o order) string { return o.Email }
	label := gobatch.Label(func(o order) string { return "order of " + o.Email })
	summary, err := gobatch.Run(ctx, r.Guard, r.Key.ID, slices.Values(orders), id, send, append(opts, report, label)...)
	if !errors.Is(err, gobatch.ErrIncomplete) {
		Check(r.T, err)
	}
	r.Observe(summary.Completed, summary.Skipped, summary.Failed, summary.Interrupted, results)
}

// goBatch leaves an item with each outcome. A replay changes one of them, and adds another.
func goBatch(r *Run) {
	work := &effects{run: r}
	orders := []order{{Email: "changed"}, {Email: "done"}, {Email: "failed"}, {Email: "final"}, {Email: "unknown"}}
	if r.Writing {
		work.runBatch(r.Context(), orders)
		work.expect("changed", "done", "failed", "final", "unknown")
		return
	}
	orders[0].Cents++
	work.runBatch(r.Context(), append(orders, order{Email: "new"}))
	work.expect("failed", "new")
}

func goBatchInPeriod(r *Run) {
	work := &effects{run: r}
	work.runBatch(r.inPeriod("day", time.UTC), []order{{Email: "done"}, {Email: "failed"}}, gobatch.With(idem.WithOncePer("day", time.UTC)))
	if r.Writing {
		work.expect("done", "failed")
		return
	}
	work.expect("failed")
}
