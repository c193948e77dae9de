package runonce

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"iter"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/items"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
)

// errFailFast stops a batch without being an error itself.
var errFailFast = errors.New("an item did not complete")

// batch is one call of each.
type batch struct {
	app     *app.App
	flags   eachFlags
	command template
	store   *app.Handle // nil in a dry run before the store exists
	guard   *idem.Guard
	runner  *runner.Supervisor
	merge   bool // both streams have one destination
	report  *eachReport
	skipped int // by reading their records
	done    *doneIndex

	rememberCommand func() error // nil unless admitCommand has postponed that

	starting context.Context // ends when no further item may start
	stop     context.CancelCauseFunc

	mu        sync.Mutex
	taken     map[itemHash]struct{} // to recognize duplicates of unfinished items; the store knows the completed ones
	elsewhere []string              // items that another process was running
}

// itemHash stands for an item in memory. The seeds are random, so no list can be made to collide.
type itemHash [12]byte

var itemSeeds = [...]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func hashItem(item string) (hash itemHash) {
	binary.BigEndian.PutUint64(hash[:], maphash.String(itemSeeds[0], item))
	binary.BigEndian.PutUint32(hash[8:], uint32(maphash.String(itemSeeds[1], item)))
	return hash
}

func (b *batch) key(item string) idem.Key { return idem.Key{Scope: b.flags.scope, ID: items.ID(item)} }

// process works through the list. The end of ctx stops the running items.
func (b *batch) process(ctx context.Context, list io.Reader, progress bool) {
	b.runner, b.merge = runner.NewSupervisor(), runner.SameOutput(b.app.Out, b.app.Err)
	defer b.runner.Close()
	ahead := 1024
	if progress {
		defer b.report.showProgress()()
		b.report.total.Store(countItems(list, b.flags.null))
		if b.report.total.Load() == 0 {
			ahead = 1 << 17 // to find the end of a pipe early
		}
	}
	var listErr error
	b.dispatch(ctx, b.read(list, ahead, &listErr))
	if listErr != nil {
		b.stop(listErr)
	}
	b.awaitOthers(ctx)
}

// countItems returns the length of a list in a regular file without consuming it, or 0.
func countItems(list io.Reader, null bool) (n int64) {
	f, ok := list.(*os.File)
	if !ok {
		return 0
	}
	info, statErr := f.Stat()
	if statErr != nil || !info.Mode().IsRegular() {
		return 0
	}
	for range items.Read(io.NewSectionReader(f, 0, info.Size()), null) {
		n++
	}
	return n
}

// read yields the items until the batch stops, even if the list stalls. A read of standard input cannot be cancelled, so the
// goroutine then ends with that read or with the process.
func (b *batch) read(list io.Reader, ahead int, failure *error) iter.Seq[string] {
	queue, stopped := make(chan string, ahead), b.starting.Done()
	var readErr error
	go func() {
		defer close(queue)
		var n int64
		for item, err := range items.Read(list, b.flags.null) {
			if readErr = err; err != nil {
				return
			}
			select {
			case queue <- item:
				n++
			case <-stopped:
				return
			}
		}
		b.report.total.Store(n)
	}()
	return func(yield func(string) bool) {
		for {
			select {
			case item, ok := <-queue:
				if !ok {
					*failure = readErr
				}
				if !ok || !yield(item) {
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
func (b *batch) dispatch(ctx context.Context, list iter.Seq[string]) {
	var workers sync.WaitGroup
	defer workers.Wait()
	work, started := make(chan string), 0
	defer close(work)
	for item := range list {
		if b.starting.Err() != nil {
			return
		}
		key := b.key(item)
		o, err := b.lookUp(key)
		switch {
		case err != nil:
			b.stop(err)
		case o.status == itemSkipped:
			b.report.count(key, o)
		case !b.take(item):
			b.report.count(key, itemOutcome{status: itemSkipped})
		case o.status != itemPending:
			b.finish(item, o)
		case b.flags.dryRun:
			b.preview(item)
			b.finish(item, o)
		default:
			if started < b.flags.jobs {
				started++
				workers.Go(func() {
					for item := range work {
						b.runItem(ctx, item)
					}
				})
			}
			work <- item
		}
	}
}

// take reports whether the item is not a duplicate of an unfinished one.
func (b *batch) take(item string) bool {
	hash := hashItem(item)
	b.mu.Lock()
	defer b.mu.Unlock()
	_, duplicate := b.taken[hash]
	b.taken[hash] = struct{}{}
	return !duplicate
}

// finish counts a taken item, or sets it aside while another process runs it.
func (b *batch) finish(item string, o itemOutcome) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o.status == itemElsewhere {
		b.elsewhere = append(b.elsewhere, item)
		return
	}
	if o.status == itemCompleted || o.status == itemSkipped {
		delete(b.taken, hashItem(item))
	}
	b.report.count(b.key(item), o)
}

// awaitOthers follows the items that other processes were running, so that success means that the whole list is done.
func (b *batch) awaitOthers(ctx context.Context) {
	const poll, quietRounds = 100 * time.Millisecond, 10
	began := time.Now()
	for round := 0; len(b.elsewhere) > 0 && b.starting.Err() == nil; round++ {
		if round > 0 && (b.flags.dryRun || time.Since(began) >= b.flags.waitOthers || !app.Sleep(b.starting, poll)) {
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
	for _, item := range b.elsewhere {
		b.report.count(b.key(item), itemOutcome{status: itemElsewhere})
	}
}
