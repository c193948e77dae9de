package each

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/platform/procid"
)

const (
	// sizeAfter is how long items run before the size of their list is stored. A shorter call needs only the write at its end.
	sizeAfter = 200 * time.Millisecond
	// sizeTime bounds a write of the size, on which no item depends.
	sizeTime = 2 * time.Second
)

// publishSize stores the size of the list while items run, for stats and in case of a kill, until the returned function is called.
func (b *batch) publishSize() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() {
		for started := false; !started; started = b.limits.taken.Load() > 0 {
			if b.flags.dryRun || !app.Sleep(ctx, sizeAfter) {
				return
			}
			b.markFirstItems()
		}
		running := summary.StoredList{Process: procid.Self().String()}
		running.Items = b.queue.size.Load()
		_ = b.storeSize(running) // the write at the end reports a failure
		if running.Items != nil {
			return
		}
		select {
		case <-b.queue.sized:
			running.Items = b.queue.size.Load()
			_ = b.storeSize(running)
		case <-ctx.Done():
		}
	})
	return func() {
		cancel()
		done.Wait()
	}
}

// rememberSize stores what the call has found out about its list.
func (b *batch) rememberSize() {
	if b.flags.dryRun {
		return
	}
	sum, cause := &b.report.sum, context.Cause(b.starting)
	list := summary.StoredList{List: summary.List{Items: sum.ListItems, AtLeast: sum.notStartedSoFar, AtLimit: errors.Is(cause, errLimit)}}
	list.Open = sum.open
	if sum.Items == 0 {
		last := cmp.Or(summary.ReadList(context.Background(), b.store, b.flags.Scope), &summary.StoredList{})
		// --limit 0 only counts, so a batch that was stopped in another way stays unfinished.
		list.AtLimit = list.AtLimit && (last.AtLimit || last.Remaining() == 0 && last.Process == "")
		list.WarnedEmpty = last.WarnedEmpty
	}
	if sum.listIsEmpty() && b.flags.keepListed && b.flags.keepsListed() && !list.WarnedEmpty {
		list.WarnedEmpty = b.warnForgetting()
	}
	if sum.NotStarted != nil {
		withoutRecord := *sum.NotStarted + sum.unstarted
		list.NotStarted = &withoutRecord
	}
	if !sum.reachedAll { // the items that it has not reached are kept too
		b.keepsItem()
	}
	err := b.storeSize(list)
	if err != nil && (cause == nil || isPlanned(cause)) {
		b.report.note("the size of the list was not stored, so stats may show an earlier one, " +
			"and --older-than may select listed items: " + err.Error())
	}
}

// openItems returns those of the job's last call.
func (b *batch) openItems() summary.OpenItems {
	if b.flags.dryRun {
		return summary.OpenItems{}
	}
	return cmp.Or(summary.ReadList(b.starting, b.store, b.flags.Scope), &summary.StoredList{}).Open
}

// discountStarted keeps the stored size of the job's list, of which n more items have a record now.
func (b *batch) discountStarted(n int64) {
	list := summary.ReadList(context.Background(), b.store, b.flags.Scope)
	if list == nil || list.Remaining() == 0 {
		return
	}
	list.AtLeast = max(0, list.AtLeast-n)
	if list.NotStarted != nil {
		*list.NotStarted = max(0, *list.NotStarted-n)
	}
	_ = b.storeSize(*list) // the job's next call counts again
}

// storeSize replaces the list in the scope's record, and updates its mark if the call keeps items.
func (b *batch) storeSize(list summary.StoredList) error {
	return updateList(b.store, b.flags.Scope, func(stored *summary.StoredList) {
		list.Listed = stored.Listed
		if b.relisting.since.Load() != nil {
			list.Listed = list.Listed.With(b.store.Now(), b.flags.Retention)
		}
		*stored = list
	})
}

// updateList changes the value of a scope's record, and writes it if it differs. It creates no record.
func updateList(store idem.Store, scope string, change func(*summary.StoredList)) error {
	ctx, cancel := context.WithTimeout(context.Background(), sizeTime)
	defer cancel()
	rec, err := store.Get(ctx, idem.Key{Scope: kind.EachCommand, ID: scope})
	for (err == nil || errors.Is(err, idem.ErrConflict)) && rec.Version != 0 {
		var list summary.StoredList
		_ = json.Unmarshal(rec.Value, &list) // a record may have no list yet
		change(&list)
		var value []byte
		if value, err = json.Marshal(list); err != nil || bytes.Equal(rec.Value, value) {
			return err
		}
		rec.Value, rec.UpdatedAt = value, idem.StoreNow(store) // import keeps the newer size
		if rec, err = store.Swap(ctx, rec.Version, rec); err == nil {
			break
		}
	}
	if errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrConflict) {
		return nil
	}
	return err
}
