package each

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/schedule"
)

// dispatcher connects the scheduler with the finder, the worker, the output and the report.
type dispatcher struct {
	*invocation
	finder *finder
	worker *worker
	began  time.Time // by the clock of the store

	scheduler  schedule.Scheduler[task, itemDetail]
	postponed  *postponedItems
	doubted    sortedList   // the items that a doubt holds back
	output     *batchOutput // while process runs
	replayable atomic.Int64 // the failures that a flag can make permanent
}

// task is an item on its way through the batch.
type task struct {
	item
	out *itemOutput // nil until the item is taken
}

// ID implements schedule.Item.
func (t task) ID() string { return t.id }

// Position implements schedule.Item.
func (t task) Position() int64 { return t.number }

// process works through the list. The end of ctx stops the running items. waited is how long the
// call has already waited for other processes.
func (d *dispatcher) process(ctx context.Context, queue *schedule.Queue[task], waited time.Duration) {
	d.output = openOutput(d.invocation)
	defer d.output.close()
	d.postponed, d.doubted = newPostponedItems(d.output), sortedList{compare: byPosition}
	d.scheduler = schedule.Scheduler[task, itemDetail]{
		Settings: d.flags.schedule(), Queue: queue, Postponed: d.postponed, Tally: &d.report.sum.Tally, List: d.listed,
		Starting: d.starting, Stop: d.stop, Waited: waited,
		LookUp:      func(t task) (itemOutcome, error) { return d.finder.lookUp(t.item) },
		Take:        func(t task) task { return task{t.item, d.output.newOutput(t.item)} },
		MayFailFast: d.mayFailFast,
		Perform:     d.worker.perform,
		Retrying:    d.noteRetry,
		Attempted:   d.attempted,
		Finish:      d.finish,
		Count:       d.count,
		Draining:    d.worker.files.Hurry,
		Awaiting:    d.noteWait,
	}
	if wantsProgress(d.app) {
		defer d.report.showProgress(queue, d.flags.limit)()
	}
	d.scheduler.Run(ctx)
}

// close releases the queues, once nothing more is counted. d may be nil.
func (d *dispatcher) close() {
	if d != nil {
		d.postponed.close()
		d.doubted.close()
		d.scheduler.Queue.Close()
	}
}

// mayFailFast reports whether an earlier call may have left the item in a state that stops the batch.
func (d *dispatcher) mayFailFast(t task) bool {
	if !d.flags.failFast || d.flags.jobs == 1 {
		return false
	}
	rec, err := d.store.Get(d.starting, d.key(t.item))
	if err != nil {
		return false
	}
	action := job.ActionOn(d.store, &rec)
	mayWait := !private.RetryAt(&rec, d.flags.Backoff).IsZero()
	return mayWait || action != idem.ActionReplay && !action.Retries()
}

func (d *dispatcher) noteRetry(failed *itemAttempt, o itemOutcome, delay time.Duration) {
	d.report.note(fmt.Sprintf("%s: %s; retry %d of %d in %s", d.key(failed.Item.item), o.Reason, failed.Number, d.flags.retries, delay))
}

func (d *dispatcher) noteWait(items int) {
	d.report.note(fmt.Sprintf("waiting for %s in progress elsewhere", human.Plural(items, "item")))
}

// attempted follows the last attempt at an item.
func (d *dispatcher) attempted(t task, slot int, o itemOutcome) {
	d.report.running.remove(slot)
	t.out.endAttempts(o.Status)
	if o.Ran() {
		d.report.ran.Add(1)
	}
	if o.Status == schedule.Pending {
		t.out.close()
	}
}

// finish ends the output of a taken item.
func (d *dispatcher) finish(ctx context.Context, t task, o itemOutcome) {
	if o.Detail.replayable {
		d.replayable.Add(1)
	}
	switch {
	case o.Status == schedule.Pending:
		t.out.preview()
	case d.flags.replays() && !o.Ran() && (o.Status == schedule.Skipped || o.Status == schedule.Failed):
		t.out.replay(ctx, o.Status)
	}
	t.out.close()
}

// count adds the final outcome of an item to the summary.
func (d *dispatcher) count(t task, o itemOutcome) {
	o.Detail.renewing = !o.Ran() && d.ledger.IsDue(o.Expires, d.began)
	if o.Detail.doubts != nil {
		d.addDoubted(t.item, o.Detail.doubts)
	}
	d.report.count(d.key(t.item), o)
}

// countRemaining puts what remains of the list into the summary. signalled ends with a signal.
func (d *dispatcher) countRemaining(signalled context.Context) {
	probe := newFinder(signalled, d.invocation)
	probe.flags.dryRun, probe.folders = true, d.finder.folders
	d.scheduler.CountRemaining(signalled, schedule.Probe[task]{
		Indexed: func(t task) (time.Time, bool) { return probe.indexed(t.item) },
		Skips: func(ctx context.Context, t task, rec *idem.Record) (bool, error) {
			probe.ctx = ctx
			o, err := probe.compare(t.item, rec)
			return o.Status == schedule.Skipped, err
		},
	})
}
