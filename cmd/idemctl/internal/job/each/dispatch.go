package each

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/private"
)

// dispatcher takes the items of the list, hands the pending ones to the worker, and counts their
// outcomes.
type dispatcher struct {
	*invocation
	finder *finder
	worker *worker
	listed *listRecord
	limits *callLimits
	began  time.Time // by the clock of the store

	queue     *itemQueue
	postponed *postponedItems
	output    *batchOutput   // while process runs
	nextStart time.Time      // with --delay
	working   sync.WaitGroup // the tasks that workers have
	waited    time.Duration  // for other processes, which --wait limits

	mu sync.Mutex
	// taken recognizes duplicates. The store knows the completed items, but not whether --replay-output has printed them.
	taken     itemSet
	elsewhere []task // that another process was running
	left      []item // taken from the queue, but without an outcome when the batch stopped
}

// close releases the queues, once nothing more is counted. d may be nil.
func (d *dispatcher) close() {
	if d != nil {
		d.postponed.close()
		d.queue.close()
	}
}

// itemDigest stands for an item of any length in memory. Among a billion items, the chance of a collision is below 1e-11.
type itemDigest [12]byte

func digestOf(it item) itemDigest {
	sum := sha256.Sum256([]byte(it.id))
	return itemDigest(sum[:])
}

// itemSet recognizes duplicate items.
type itemSet map[itemDigest]struct{}

// add reports whether the item is new.
func (s itemSet) add(it item) bool {
	digest := digestOf(it)
	_, duplicate := s[digest]
	s[digest] = struct{}{}
	return !duplicate
}

// task is an item on its way through the batch.
type task struct {
	item
	out *itemOutput // nil until the item is taken
	// started, unless nil, receives true when the command starts, or false when the item has finished without that.
	started chan bool
	awaited bool // the call has found the item in progress elsewhere
}

// process works through the list. The end of ctx stops the running items.
func (d *dispatcher) process(ctx context.Context) {
	d.output = openOutput(d.invocation)
	defer d.output.close()
	defer d.listed.publishSize(d.queue, d.limits)()
	if wantsProgress(d.app) {
		defer d.report.showProgress(d.queue, d.flags.limit)()
	}
	var listErr error
	d.dispatch(ctx, func() (task, bool) {
		if d.flags.inOrder() && !d.awaitPrevious(ctx) {
			return task{}, false
		}
		it, ok, ended := d.queue.next(d.starting, nil)
		if ended {
			if listErr = d.queue.err; listErr == nil {
				return d.nextPostponed()
			}
		}
		return task{item: it}, ok
	})
	if listErr != nil {
		d.stop(listErr)
	}
	d.awaitOthers(ctx)
}

// dispatch runs the pending items, --jobs at a time. An item holds its slot from before its claim until its outcome is durable, which
// bounds the number of items that a crash interrupts.
func (d *dispatcher) dispatch(ctx context.Context, next func() (task, bool)) {
	var workers sync.WaitGroup
	defer workers.Wait()
	work, slots := make(chan task), 0
	defer close(work)
	for d.starting.Err() == nil && !d.limits.full() {
		j, ok := next()
		if !ok {
			return
		}
		o, err := d.finder.lookUp(j.item)
		if err != nil {
			d.stop(err)
		}
		if d.starting.Err() != nil {
			d.leaveUnlessTaken(j)
			return
		}
		if j.out == nil {
			if o.status == itemSkipped && !d.flags.replays() {
				d.count(j.item, o)
				continue
			}
			if !d.take(j.item) {
				d.report.count(d.key(j.item), itemOutcome{status: itemSkipped})
				continue
			}
			if d.postpone(j.item, o) {
				continue
			}
			j.out = d.output.newOutput(j.item)
		}
		if !o.due.IsZero() { // only now, because a real call also postpones the item first
			o = itemOutcome{status: itemWaiting, due: o.due}
		}
		switch {
		case o.status != itemPending:
			d.finish(ctx, j, o)
		case d.flags.dryRun:
			d.limits.taken.Add(1)
			j.out.preview()
			d.finish(ctx, j, o)
		default:
			if slots < d.flags.jobs {
				slots++
				slot := slots
				workers.Go(func() {
					for j := range work {
						d.work(ctx, j, slot)
						d.working.Done()
					}
				})
			}
			d.start(j, work)
		}
	}
}

// start hands a task to a worker. Only the worker finds out whether the item runs, so start waits for that where the next item
// depends on it.
func (d *dispatcher) start(j task, work chan<- task) {
	if d.flags.delay == 0 && !d.mayFailFast(j.item) {
		d.sendToWorker(j, work)
		return
	}
	if !retry.Sleep(d.starting, time.Until(d.nextStart)) {
		d.leave(j)
		return
	}
	j.started = make(chan bool, 1)
	d.sendToWorker(j, work)
	if <-j.started {
		d.nextStart = time.Now().Add(d.flags.delay)
	}
}

func (d *dispatcher) sendToWorker(j task, work chan<- task) {
	d.limits.reserve()
	d.working.Add(1)
	work <- j
}

// awaitPrevious waits until the previous item has ended, here or in another process, and reports whether the next may start.
func (d *dispatcher) awaitPrevious(ctx context.Context) bool {
	d.working.Wait()
	if d.awaitOthers(ctx); d.report.sum.InProgress > 0 {
		d.stop(errFailFast)
	}
	return d.starting.Err() == nil && !d.limits.full()
}

// mayFailFast reports whether an earlier call may have left the item in a state that stops the batch. Other slots must not start
// later items meanwhile, or every call would get a little further past it.
func (d *dispatcher) mayFailFast(it item) bool {
	if !d.flags.failFast || d.flags.jobs == 1 {
		return false
	}
	rec, err := d.store.Get(d.starting, d.key(it))
	if err != nil {
		return false
	}
	action := job.ActionOn(d.store, &rec)
	mayWait := !private.RetryAt(&rec, d.flags.Backoff).IsZero()
	return mayWait || action != idem.ActionReplay && !action.Retries()
}

// work runs a task in a slot.
func (d *dispatcher) work(ctx context.Context, j task, slot int) {
	started, announced := j.started, false
	j.started = nil
	announce := func(runs bool) {
		if announced {
			return
		}
		announced = true
		if d.limits.decide(runs); started != nil {
			started <- runs
		}
	}
	defer announce(false)
	j.out.onBegin = func() {
		d.report.running.add(slot, j.item)
		announce(true)
	}
	o := d.worker.runItem(ctx, j, slot)
	d.report.running.remove(slot)
	j.out.endAttempts(o.status)
	if o.ran {
		d.report.ran.Add(1)
	}
	if o.status == itemPending {
		j.out.close()
		d.leave(j)
		return
	}
	d.finish(ctx, j, o)
}

// take reports whether the item is not a duplicate of a taken one.
func (d *dispatcher) take(it item) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.taken.add(it)
}

// leave sets aside a taken task that this call will not finish.
func (d *dispatcher) leave(j task) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.left = append(d.left, j.item)
}

// leaveUnlessTaken is leave for a task that may be a duplicate of a taken one.
func (d *dispatcher) leaveUnlessTaken(j task) {
	if j.out != nil || d.take(j.item) {
		d.leave(j)
	}
}

// finish counts a taken item, or sets it aside while another process runs it.
func (d *dispatcher) finish(ctx context.Context, j task, o itemOutcome) {
	if d.flags.failFast && d.failsFast(o) {
		d.stop(errFailFast)
	}
	if d.limits.exhausts(o) {
		d.stop(errMaxFailures)
	}
	d.mu.Lock()
	if o.status == itemElsewhere {
		j.awaited = true
		d.elsewhere = append(d.elsewhere, j)
		d.mu.Unlock()
		return
	}
	if (o.status == itemCompleted || o.status == itemSkipped) && !d.flags.replays() {
		delete(d.taken, digestOf(j.item))
	}
	d.mu.Unlock()
	if d.flags.replays() && !o.ran && (o.status == itemSkipped || o.status == itemFailed) {
		j.out.replay(ctx, o.status)
	}
	j.out.close()
	d.count(j.item, o)
}

// failsFast reports whether an outcome triggers --fail-fast. Resolving an item as failed lets a batch pass it, unless failures are
// replayed: the record then stands for the failure that stopped the earlier call.
func (d *dispatcher) failsFast(o itemOutcome) bool {
	failed := o.status == itemFailed && (!o.recorded || d.flags.ReplaysFailures())
	return failed || o.status == itemInterrupted || o.status == itemWaiting
}

// awaitOthers follows the items that other processes were running, so that success means that the whole list is done. A call that
// has reached --limit leaves them to those processes.
func (d *dispatcher) awaitOthers(ctx context.Context) {
	const poll, quietRounds = 100 * time.Millisecond, 10
	began := time.Now().Add(-d.waited)
	defer func() { d.waited = time.Since(began) }()
	for round := 0; len(d.elsewhere) > 0 && d.starting.Err() == nil && !d.limits.full(); round++ {
		if round > 0 && (d.flags.dryRun || d.flags.WaitSet && time.Since(began) >= d.flags.waitOthers || !retry.Sleep(d.starting, poll)) {
			break
		}
		if round == quietRounds {
			d.report.note(fmt.Sprintf("waiting for %s in progress elsewhere", human.Plural(len(d.elsewhere), "item")))
		}
		again := d.elsewhere
		d.elsewhere = nil
		slices.SortFunc(again, func(x, y task) int { return cmp.Compare(x.number, y.number) })
		d.dispatch(ctx, func() (j task, ok bool) {
			if ok = len(again) > 0; ok {
				j, again = again[0], again[1:]
			}
			return j, ok
		})
		d.elsewhere = append(d.elsewhere, again...)
	}
	for _, j := range d.elsewhere {
		if d.limits.full() {
			d.leave(j)
		} else {
			d.report.count(d.key(j.item), itemOutcome{status: itemElsewhere})
		}
	}
	d.elsewhere = nil
}

// count adds the final outcome of an item to the summary.
func (d *dispatcher) count(it item, o itemOutcome) {
	o.renewing = !o.ran && d.ledger.isDue(o.expires, d.began)
	if !o.ran {
		d.listed.keepsItem()
	}
	d.report.count(d.key(it), o)
}
