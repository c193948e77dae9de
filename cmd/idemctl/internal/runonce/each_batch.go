package runonce

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/verdict"
)

// errFailFast stops a batch without being an error itself.
var errFailFast = errors.New("an item did not complete")

// dispatcher is the state of the items that a batch has taken.
type dispatcher struct {
	output    batchOutput
	nextStart time.Time // with --delay

	mu sync.Mutex
	// taken recognizes duplicates. The store knows the completed items, but not whether --replay-output has printed them.
	taken     map[itemDigest]struct{}
	elsewhere []job // that another process was running
}

// itemDigest stands for an item of any length in memory. Among a billion items, the chance of a collision is below 1e-11.
type itemDigest [12]byte

func digestOf(it item) itemDigest {
	sum := sha256.Sum256([]byte(it.id))
	return itemDigest(sum[:])
}

// job is an item on its way through the batch.
type job struct {
	item
	out *itemOutput // nil until the item is taken
	// started, unless nil, receives true when the command starts, or false when the item has finished without that.
	started chan bool
}

// process works through the list. The end of ctx stops the running items.
func (b *batch) process(ctx context.Context) {
	b.taken = map[itemDigest]struct{}{}
	defer b.openOutput()()
	ahead := 1024
	if wantsProgress(b.app) {
		defer b.report.showProgress()()
		b.report.total.Store(b.list.count())
		if b.report.total.Load() == 0 {
			ahead = 1 << 17 // to find the end of a pipe early
		}
	}
	var listErr error
	b.dispatch(ctx, b.read(ahead, &listErr))
	if listErr != nil {
		b.stop(listErr)
	}
	b.awaitOthers(ctx)
}

// read yields the items until the batch stops, even if the list stalls. A read of standard input cannot be cancelled, so the
// goroutine then ends with that read or with the process.
func (b *batch) read(ahead int, failure *error) iter.Seq[job] {
	queue, stopped := make(chan item, ahead), b.starting.Done()
	var readErr error
	go func() {
		defer close(queue)
		var n int64
		for it, err := range b.list.items {
			if readErr = err; err != nil {
				return
			}
			select {
			case queue <- it:
				n++
			case <-stopped:
				return
			}
		}
		b.report.total.Store(n)
	}()
	return func(yield func(job) bool) {
		for {
			select {
			case it, ok := <-queue:
				if !ok {
					*failure = readErr
				}
				if !ok || !yield(job{item: it}) {
					return
				}
			case <-stopped:
				return
			}
		}
	}
}

// dispatch runs the pending items, --jobs at a time. An item holds its slot from before its claim until its outcome is durable, which
// bounds the number of items that a crash interrupts.
func (b *batch) dispatch(ctx context.Context, list iter.Seq[job]) {
	var workers sync.WaitGroup
	defer workers.Wait()
	work, slots := make(chan job), 0
	defer close(work)
	for j := range list {
		if b.starting.Err() != nil {
			return
		}
		o, err := b.lookUp(j.item)
		if err != nil {
			b.stop(err)
			return
		}
		if j.out == nil {
			if o.status == itemSkipped && !b.replays() {
				b.report.count(b.key(j.item), o)
				continue
			}
			if !b.take(j.item) {
				b.report.count(b.key(j.item), itemOutcome{status: itemSkipped})
				continue
			}
			j.out = b.newOutput(j.item)
		}
		switch {
		case o.status != itemPending:
			b.finish(ctx, j, o)
		case b.flags.dryRun:
			j.out.preview()
			b.finish(ctx, j, o)
		default:
			if slots < b.flags.jobs {
				slots++
				slot := slots
				workers.Go(func() {
					for j := range work {
						b.work(ctx, j, slot)
					}
				})
			}
			b.start(j, work)
		}
	}
}

// start hands a job to a worker. Only the worker finds out whether the item runs, so start waits for that where the next item
// depends on it.
func (b *batch) start(j job, work chan<- job) {
	if b.flags.delay == 0 && !b.mayFailFast(j.item) {
		work <- j
		return
	}
	if !app.Sleep(b.starting, time.Until(b.nextStart)) {
		return
	}
	j.started = make(chan bool, 1)
	work <- j
	if <-j.started {
		b.nextStart = time.Now().Add(b.flags.delay)
	}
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
	action := actionOn(b.store, &rec)
	return action != verdict.Replay && !action.Retries()
}

// work runs a job in a slot.
func (b *batch) work(ctx context.Context, j job, slot int) {
	started := j.started
	j.started = nil
	announce := func(runs bool) {
		if started != nil {
			started <- runs
			started = nil
		}
	}
	defer announce(false)
	j.out.onBegin = func() {
		b.report.running.add(slot, j.item)
		announce(true)
	}
	o := b.runItem(ctx, j.item, slot, j.out)
	b.report.running.remove(slot)
	j.out.endAttempts(o.status)
	if o.ran {
		b.report.ran.Add(1)
	}
	if o.status == itemPending {
		j.out.close()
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

// finish counts a taken item, or sets it aside while another process runs it.
func (b *batch) finish(ctx context.Context, j job, o itemOutcome) {
	if b.flags.failFast && b.failsFast(o) {
		b.stop(errFailFast)
	}
	b.mu.Lock()
	if o.status == itemElsewhere {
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
	b.report.count(b.key(j.item), o)
}

// failsFast reports whether an outcome triggers --fail-fast. Resolving an item as failed lets a batch pass it, unless failures are
// replayed: the record then stands for the failure that stopped the earlier call.
func (b *batch) failsFast(o itemOutcome) bool {
	return o.status == itemInterrupted || o.status == itemFailed && (!o.recorded || b.flags.onFailure == replayFailure)
}

// awaitOthers follows the items that other processes were running, so that success means that the whole list is done.
func (b *batch) awaitOthers(ctx context.Context) {
	const poll, quietRounds = 100 * time.Millisecond, 10
	began := time.Now()
	for round := 0; len(b.elsewhere) > 0 && b.starting.Err() == nil; round++ {
		if round > 0 && (b.flags.dryRun || b.flags.waitSet && time.Since(began) >= b.flags.waitOthers || !app.Sleep(b.starting, poll)) {
			break
		}
		if round == quietRounds {
			b.report.note(fmt.Sprintf("waiting for %s in progress elsewhere", app.Plural(len(b.elsewhere), "item")))
		}
		again := b.elsewhere
		b.elsewhere = nil
		slices.SortFunc(again, func(x, y job) int { return cmp.Compare(x.number, y.number) })
		b.dispatch(ctx, slices.Values(again))
	}
	for _, j := range b.elsewhere {
		b.report.count(b.key(j.item), itemOutcome{status: itemElsewhere})
	}
}
