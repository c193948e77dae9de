package each

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/verdict"
)

// dispatcher is the state of the items that a batch has taken.
type dispatcher struct {
	queue     *itemQueue
	postponed *postponedItems
	limits    callLimits
	output    batchOutput
	nextStart time.Time      // with --delay
	working   sync.WaitGroup // the tasks that workers have
	waited    time.Duration  // for other processes, which --wait limits

	mu sync.Mutex
	// taken recognizes duplicates. The store knows the completed items, but not whether --replay-output has printed them.
	taken     map[itemDigest]struct{}
	elsewhere []task // that another process was running
	left      []item // taken from the queue, but without an outcome when the batch stopped
}

// itemDigest stands for an item of any length in memory. Among a billion items, the chance of a collision is below 1e-11.
type itemDigest [12]byte

func digestOf(it item) itemDigest {
	sum := sha256.Sum256([]byte(it.id))
	return itemDigest(sum[:])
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
func (b *batch) process(ctx context.Context) {
	b.taken = map[itemDigest]struct{}{}
	b.limits.limit, b.limits.maxFailures = b.flags.limit, b.flags.maxFailures
	defer b.openOutput()()
	defer b.publishSize()()
	if wantsProgress(b.app) {
		defer b.report.showProgress(b.queue, b.flags.limit)()
	}
	var listErr error
	b.dispatch(ctx, func() (task, bool) {
		if b.flags.inOrder() && !b.awaitPrevious(ctx) {
			return task{}, false
		}
		it, ok, ended := b.queue.next(b.starting, nil)
		if ended {
			if listErr = b.queue.err; listErr == nil {
				return b.nextPostponed()
			}
		}
		return task{item: it}, ok
	})
	if listErr != nil {
		b.stop(listErr)
	}
	b.awaitOthers(ctx)
}

// dispatch runs the pending items, --jobs at a time. An item holds its slot from before its claim until its outcome is durable, which
// bounds the number of items that a crash interrupts.
func (b *batch) dispatch(ctx context.Context, next func() (task, bool)) {
	var workers sync.WaitGroup
	defer workers.Wait()
	work, slots := make(chan task), 0
	defer close(work)
	for b.starting.Err() == nil && !b.limits.full() {
		j, ok := next()
		if !ok {
			return
		}
		o, err := b.finder.lookUp(j.item)
		if err != nil {
			b.stop(err)
		}
		if b.starting.Err() != nil {
			b.leaveUnlessTaken(j)
			return
		}
		if j.out == nil {
			if o.status == itemSkipped && !b.replays() {
				b.count(j.item, o)
				continue
			}
			if !b.take(j.item) {
				b.report.count(b.key(j.item), itemOutcome{status: itemSkipped})
				continue
			}
			if b.postpone(j.item, o) {
				continue
			}
			j.out = b.newOutput(j.item)
		}
		if !o.due.IsZero() { // only now, because a real call also postpones the item first
			o = itemOutcome{status: itemWaiting, due: o.due}
		}
		switch {
		case o.status != itemPending:
			b.finish(ctx, j, o)
		case b.flags.dryRun:
			b.limits.taken.Add(1)
			j.out.preview()
			b.finish(ctx, j, o)
		default:
			if slots < b.flags.jobs {
				slots++
				slot := slots
				workers.Go(func() {
					for j := range work {
						b.work(ctx, j, slot)
						b.working.Done()
					}
				})
			}
			b.start(j, work)
		}
	}
}

// start hands a task to a worker. Only the worker finds out whether the item runs, so start waits for that where the next item
// depends on it.
func (b *batch) start(j task, work chan<- task) {
	if b.flags.delay == 0 && !b.mayFailFast(j.item) {
		b.sendToWorker(j, work)
		return
	}
	if !app.Sleep(b.starting, time.Until(b.nextStart)) {
		b.leave(j)
		return
	}
	j.started = make(chan bool, 1)
	b.sendToWorker(j, work)
	if <-j.started {
		b.nextStart = time.Now().Add(b.flags.delay)
	}
}

func (b *batch) sendToWorker(j task, work chan<- task) {
	b.limits.reserve()
	b.working.Add(1)
	work <- j
}

// awaitPrevious waits until the previous item has ended, here or in another process, and reports whether the next may start.
func (b *batch) awaitPrevious(ctx context.Context) bool {
	b.working.Wait()
	if b.awaitOthers(ctx); b.report.sum.InProgress > 0 {
		b.stop(errFailFast)
	}
	return b.starting.Err() == nil && !b.limits.full()
}

// mayFailFast reports whether an earlier call may have left the item in a state that stops the batch. Other slots must not start
// later items meanwhile, or every call would get a little further past it.
func (b *batch) mayFailFast(it item) bool {
	if !b.flags.failFast || b.flags.jobs == 1 {
		return false
	}
	rec, err := b.store.Get(b.starting, b.key(it))
	if err != nil {
		return false
	}
	action := job.ActionOn(b.store, &rec)
	mayWait := !private.RetryAt(&rec, b.flags.Backoff).IsZero()
	return mayWait || action != verdict.Replay && !action.Retries()
}

// work runs a task in a slot.
func (b *batch) work(ctx context.Context, j task, slot int) {
	started, announced := j.started, false
	j.started = nil
	announce := func(runs bool) {
		if announced {
			return
		}
		announced = true
		if b.limits.decide(runs); started != nil {
			started <- runs
		}
	}
	defer announce(false)
	j.out.onBegin = func() {
		b.report.running.add(slot, j.item)
		announce(true)
	}
	o := b.runItem(ctx, j, slot)
	b.report.running.remove(slot)
	j.out.endAttempts(o.status)
	if o.ran {
		b.report.ran.Add(1)
	}
	if o.status == itemPending {
		j.out.close()
		b.leave(j)
		return
	}
	b.finish(ctx, j, o)
}

// take reports whether the item is not a duplicate of a taken one.
func (b *batch) take(it item) bool {
	digest := digestOf(it)
	b.mu.Lock()
	defer b.mu.Unlock()
	_, duplicate := b.taken[digest]
	b.taken[digest] = struct{}{}
	return !duplicate
}

// leave sets aside a taken task that this call will not finish.
func (b *batch) leave(j task) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left = append(b.left, j.item)
}

// leaveUnlessTaken is leave for a task that may be a duplicate of a taken one.
func (b *batch) leaveUnlessTaken(j task) {
	if j.out != nil || b.take(j.item) {
		b.leave(j)
	}
}

// finish counts a taken item, or sets it aside while another process runs it.
func (b *batch) finish(ctx context.Context, j task, o itemOutcome) {
	if b.flags.failFast && b.failsFast(o) {
		b.stop(errFailFast)
	}
	if b.limits.exhausts(o) {
		b.stop(errMaxFailures)
	}
	b.mu.Lock()
	if o.status == itemElsewhere {
		j.awaited = true
		b.elsewhere = append(b.elsewhere, j)
		b.mu.Unlock()
		return
	}
	if (o.status == itemCompleted || o.status == itemSkipped) && !b.replays() {
		delete(b.taken, digestOf(j.item))
	}
	b.mu.Unlock()
	if b.replays() && !o.ran && (o.status == itemSkipped || o.status == itemFailed) {
		j.out.replay(ctx, o.status)
	}
	j.out.close()
	b.count(j.item, o)
}

// failsFast reports whether an outcome triggers --fail-fast. Resolving an item as failed lets a batch pass it, unless failures are
// replayed: the record then stands for the failure that stopped the earlier call.
func (b *batch) failsFast(o itemOutcome) bool {
	failed := o.status == itemFailed && (!o.recorded || b.flags.ReplaysFailures())
	return failed || o.status == itemInterrupted || o.status == itemWaiting
}

// awaitOthers follows the items that other processes were running, so that success means that the whole list is done. A call that
// has reached --limit leaves them to those processes.
func (b *batch) awaitOthers(ctx context.Context) {
	const poll, quietRounds = 100 * time.Millisecond, 10
	began := time.Now().Add(-b.waited)
	defer func() { b.waited = time.Since(began) }()
	for round := 0; len(b.elsewhere) > 0 && b.starting.Err() == nil && !b.limits.full(); round++ {
		if round > 0 && (b.flags.dryRun || b.flags.WaitSet && time.Since(began) >= b.flags.waitOthers || !app.Sleep(b.starting, poll)) {
			break
		}
		if round == quietRounds {
			b.report.note(fmt.Sprintf("waiting for %s in progress elsewhere", app.Plural(len(b.elsewhere), "item")))
		}
		again := b.elsewhere
		b.elsewhere = nil
		slices.SortFunc(again, func(x, y task) int { return cmp.Compare(x.number, y.number) })
		b.dispatch(ctx, func() (j task, ok bool) {
			if ok = len(again) > 0; ok {
				j, again = again[0], again[1:]
			}
			return j, ok
		})
		b.elsewhere = append(b.elsewhere, again...)
	}
	for _, j := range b.elsewhere {
		if b.limits.full() {
			b.leave(j)
		} else {
			b.report.count(b.key(j.item), itemOutcome{status: itemElsewhere})
		}
	}
	b.elsewhere = nil
}
