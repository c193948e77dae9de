package each

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/platform/proc"
)

const (
	// sizeAfter is how long items run before the size of their list is stored. A shorter call needs only the write at its end.
	sizeAfter = 200 * time.Millisecond
	// sizeTime bounds a write of the size, on which no item depends.
	sizeTime = 2 * time.Second
)

// listRecord keeps what the scope's record holds about the list: its size, and when its items were
// last listed.
type listRecord struct {
	*invocation
	relisting relisting
}

// publishSize stores the size of the list while items run, for stats and in case of a kill, until the returned function is called.
func (l *listRecord) publishSize(queue *itemQueue, limits *callLimits) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() {
		for started := false; !started; started = limits.taken.Load() > 0 {
			if l.flags.dryRun || !retry.Sleep(ctx, sizeAfter) {
				return
			}
			l.markFirstItems()
		}
		running := summary.StoredList{Process: proc.Self().String()}
		running.Items = queue.size.Load()
		_ = l.storeSize(running) // the write at the end reports a failure
		if running.Items != nil {
			return
		}
		select {
		case <-queue.sized:
			running.Items = queue.size.Load()
			_ = l.storeSize(running)
		case <-ctx.Done():
		}
	})
	return func() {
		cancel()
		done.Wait()
	}
}

// rememberSize stores what the call has found out about its list.
func (l *listRecord) rememberSize() {
	if l.flags.dryRun {
		return
	}
	sum, cause := &l.report.sum, context.Cause(l.starting)
	list := summary.StoredList{List: summary.List{Items: sum.ListItems, AtLeast: sum.notStartedSoFar, AtLimit: errors.Is(cause, errLimit)}}
	list.Open = sum.open
	if sum.Items == 0 {
		last := cmp.Or(summary.ReadList(context.Background(), l.store, l.flags.Scope), &summary.StoredList{})
		// --limit 0 only counts, so a batch that was stopped in another way stays unfinished.
		list.AtLimit = list.AtLimit && (last.AtLimit || last.Remaining() == 0 && last.Process == "")
		list.WarnedEmpty = last.WarnedEmpty
	}
	if sum.listIsEmpty() && l.flags.keepListed && l.flags.keepsListed() && !list.WarnedEmpty {
		list.WarnedEmpty = l.warnForgetting()
	}
	if sum.NotStarted != nil {
		withoutRecord := *sum.NotStarted + sum.unstarted
		list.NotStarted = &withoutRecord
	}
	if !sum.reachedAll { // the items that it has not reached are kept too
		l.keepsItem()
	}
	err := l.storeSize(list)
	if err != nil && (cause == nil || isPlanned(cause)) {
		l.report.note("the size of the list was not stored, so stats may show an earlier one, " +
			"and --older-than may select listed items: " + err.Error())
	}
}

// openItems returns those of the job's last call.
func (l *listRecord) openItems() summary.OpenItems {
	if l.flags.dryRun {
		return summary.OpenItems{}
	}
	return cmp.Or(summary.ReadList(l.starting, l.store, l.flags.Scope), &summary.StoredList{}).Open
}

// discountStarted keeps the stored size of the job's list, of which n more items have a record now.
func (l *listRecord) discountStarted(n int64) {
	list := summary.ReadList(context.Background(), l.store, l.flags.Scope)
	if list == nil || list.Remaining() == 0 {
		return
	}
	list.AtLeast = max(0, list.AtLeast-n)
	if list.NotStarted != nil {
		*list.NotStarted = max(0, *list.NotStarted-n)
	}
	_ = l.storeSize(*list) // the job's next call counts again
}

// storeSize replaces the list in the scope's record, and updates its mark if the call keeps items.
func (l *listRecord) storeSize(list summary.StoredList) error {
	return updateList(l.store, l.flags.Scope, func(stored *summary.StoredList) {
		list.Listed = stored.Listed
		if l.relisting.since.Load() != nil {
			list.Listed = list.Listed.With(l.store.Now(), l.flags.Retention)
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

// warnForgetting warns if empty lists have let the whole scope come near its expiry, and reports whether it did.
func (l *listRecord) warnForgetting() bool {
	left, expiresSoon := l.ledger.expiresSoon()
	if expiresSoon {
		l.report.warn(fmt.Sprintf("the list is empty, and the last record of scope %s expires in %s, so items that are listed after that run again: "+
			"if the list should have items, repair the command that makes it", l.flags.Scope, human.Age(left)))
	}
	return expiresSoon
}
