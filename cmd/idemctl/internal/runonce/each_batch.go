package runonce

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
)

// maxJobs keeps a batch below Go's limit of threads, of which every running item takes one.
const maxJobs = 4096

// errFailFast stops a batch without being an error itself.
var errFailFast = errors.New("an item did not complete")

// scheduleFlags specify when items start.
type scheduleFlags struct {
	jobs             int
	waitOthers       time.Duration
	dryRun, failFast bool
}

func (f *eachFlags) registerSchedule(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.VarP(app.NewCountFlag("jobs", &f.jobs, 1), "jobs", "j", "run `N` items at a time")
	flags.BoolVarP(&f.dryRun, "dry-run", "n", false, "print the commands that would run, and change nothing")
	flags.BoolVar(&f.failFast, "fail-fast", false, "start no more items after one fails or is interrupted")
	flags.Var(app.NewDurationFlag(&f.waitOthers, 0), "wait", "wait at most this long for items in progress elsewhere (default no limit)")
}

func (f *eachFlags) validateSchedule() error {
	if f.jobs < 1 || f.jobs > maxJobs {
		return app.Usage("--jobs must be between 1 and %d", maxJobs)
	}
	return nil
}

// dispatcher is the state of the items that a batch has taken.
type dispatcher struct {
	merge bool // both streams have one destination

	mu        sync.Mutex
	taken     map[itemHash]struct{} // to recognize duplicates of unfinished items; the store knows the completed ones
	elsewhere []item                // that another process was running
}

// itemHash stands for an item in memory. The seeds are random, so no list can be made to collide.
type itemHash [12]byte

var itemSeeds = [...]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func hashItem(item string) (hash itemHash) {
	binary.BigEndian.PutUint64(hash[:], maphash.String(itemSeeds[0], item))
	binary.BigEndian.PutUint32(hash[8:], uint32(maphash.String(itemSeeds[1], item)))
	return hash
}

// process works through the list. The end of ctx stops the running items.
func (b *batch) process(ctx context.Context) {
	b.taken, b.merge = map[itemHash]struct{}{}, runner.SameOutput(b.app.Out, b.app.Err)
	ahead := 1024
	if render.IsTTY(b.app.Err) && b.app.Getenv("TERM") != "dumb" && !b.app.Flags.Quiet {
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
func (b *batch) read(ahead int, failure *error) iter.Seq[item] {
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
	return func(yield func(item) bool) {
		for {
			select {
			case it, ok := <-queue:
				if !ok {
					*failure = readErr
				}
				if !ok || !yield(it) {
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
func (b *batch) dispatch(ctx context.Context, list iter.Seq[item]) {
	var workers sync.WaitGroup
	defer workers.Wait()
	work, started := make(chan item), 0
	defer close(work)
	for it := range list {
		if b.starting.Err() != nil {
			return
		}
		key := b.key(it)
		o, err := b.lookUp(it)
		switch {
		case err != nil:
			b.stop(err)
		case o.status == itemSkipped:
			b.report.count(key, o)
		case !b.take(it):
			b.report.count(key, itemOutcome{status: itemSkipped})
		case o.status != itemPending:
			b.finish(it, o)
		case b.flags.dryRun:
			b.preview(it)
			b.finish(it, o)
		default:
			if started < b.flags.jobs {
				started++
				slot := started
				workers.Go(func() {
					for it := range work {
						o := b.runItem(ctx, it, slot, &itemOutput{batch: b})
						if o.ran {
							b.report.ran.Add(1)
						}
						if o.status != itemPending {
							b.finish(it, o)
						}
					}
				})
			}
			work <- it
		}
	}
}

// take reports whether the item is not a duplicate of an unfinished one.
func (b *batch) take(it item) bool {
	hash := hashItem(it.id)
	b.mu.Lock()
	defer b.mu.Unlock()
	_, duplicate := b.taken[hash]
	b.taken[hash] = struct{}{}
	return !duplicate
}

// finish counts a taken item, or sets it aside while another process runs it.
func (b *batch) finish(it item, o itemOutcome) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o.status == itemElsewhere {
		b.elsewhere = append(b.elsewhere, it)
		return
	}
	if o.status == itemCompleted || o.status == itemSkipped {
		delete(b.taken, hashItem(it.id))
	} else if o.ran && b.flags.failFast {
		b.stop(errFailFast)
	}
	b.report.count(b.key(it), o)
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
		clear(b.taken)
		b.dispatch(ctx, slices.Values(again))
	}
	for _, it := range b.elsewhere {
		b.report.count(b.key(it), itemOutcome{status: itemElsewhere})
	}
}
