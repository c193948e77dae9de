package schedule

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/platform/proc"
	"github.com/idembolt/idem/internal/schedule/ledger"
)

const (
	// sizeAfter is how long items run before the size of their list is stored. A shorter call needs only the write at its end.
	sizeAfter = 200 * time.Millisecond
	// sizeTime bounds a write of the size, on which no item depends.
	sizeTime = 2 * time.Second
)

// ListRecord keeps what the record of a batch holds about its list: its size, and the
// expiry.Listing that keeps a purge by age from deleting its items. It is safe for concurrent use.
type ListRecord struct {
	Store  idem.Store // nil in a dry run before the store exists
	Ledger *ledger.Ledger
	// Periodic means that the scope is that of a period.
	Periodic bool

	since atomic.Pointer[time.Time] // of the first item that the call kept, and then of the last mark
	marks atomic.Bool               // the mark was stored apart from the size of the list
}

// publishSize stores the size of the list while items run, for stats and in case of a kill, until the returned function is called.
func (s *Scheduler[T, D]) publishSize() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() {
		for started := false; !started; started = s.limits.taken.Load() > 0 {
			if s.DryRun || !retry.Sleep(ctx, sizeAfter) {
				return
			}
			s.List.markFirstItems()
		}
		running := worklist.Stored{Process: proc.Self().String()}
		running.Items = s.Queue.Size()
		_ = s.List.storeSize(running) // the write at the end reports a failure
		if running.Items != nil {
			return
		}
		select {
		case <-s.Queue.sized:
			running.Items = s.Queue.Size()
			_ = s.List.storeSize(running)
		case <-ctx.Done():
		}
	})
	return func() {
		cancel()
		done.Wait()
	}
}

// RememberSize stops a call that has reached its Limit with ErrLimit, and stores what
// CountRemaining has found out about the list, and the error that has ended it. warnEmpty may be
// nil. It is called for an empty list until it has reported a warning about that.
func (s *Scheduler[T, D]) RememberSize(warnEmpty func() bool) error {
	sum := s.Tally
	if s.AtLimit() && !sum.ReachedAll {
		s.Stop(ErrLimit)
	}
	if s.DryRun {
		return nil
	}
	list := worklist.Stored{
		Items: sum.ListItems, AtLeast: sum.notStartedSoFar, AtLimit: errors.Is(context.Cause(s.Starting), ErrLimit), Outcomes: sum.outcomes,
	}
	list.CountRecorded()
	if err := s.Queue.Err(); err != nil {
		list.Error = cmp.Or(idem.Internal.StoredError(err), "an error without a message")
	}
	if _, end := period.OfKey(s.List.Ledger.Scope, ""); !end.IsZero() && end.Before(list.DoneUntil) {
		list.DoneUntil = end.UTC() // no call lists the items afterwards
	}
	if sum.Items == 0 {
		last := s.List.Read(context.Background())
		// A limit of 0 only counts, so a batch that was stopped in another way stays unfinished.
		list.AtLimit = list.AtLimit && (last.AtLimit || last.Remaining() == 0 && last.Process == "")
		list.WarnedEmpty = last.WarnedEmpty
	}
	if sum.ListIsEmpty() && warnEmpty != nil && !list.WarnedEmpty {
		list.WarnedEmpty = warnEmpty()
	}
	if sum.NotStarted != nil {
		list.NotStarted = new(*sum.NotStarted + sum.unstarted)
	}
	if !sum.ReachedAll { // the items that it has not reached are kept too
		s.keepsItem()
	}
	return s.List.storeSize(list)
}

// Read returns the stored list, which is empty if there is no readable one.
func (l *ListRecord) Read(ctx context.Context) *worklist.Stored {
	return cmp.Or(idem.Internal.ReadList(ctx, l.Store, l.Ledger.Scope), &worklist.Stored{})
}

// NoteMarkedDone keeps the stored size of the list, of which n more items have a record now, and
// whose changed items with the given ids were accepted.
func (l *ListRecord) NoteMarkedDone(n int64, accepted []string) {
	list := l.Read(context.Background())
	if min(n, list.Remaining()) == 0 && len(accepted) == 0 {
		return
	}
	for _, id := range accepted {
		list.ChangedItems.Remove(id)
	}
	list.AtLeast = max(0, list.AtLeast-n)
	if list.NotStarted != nil {
		*list.NotStarted = max(0, *list.NotStarted-n)
	}
	_ = l.storeSize(*list) // the job's next call counts again
}

// storeSize replaces the list in the scope's record, and updates its mark if the call keeps items.
func (l *ListRecord) storeSize(list worklist.Stored) error {
	return l.update(func(stored *worklist.Stored) {
		list.Listed, list.Folder = stored.Listed, stored.Folder
		if list.Process != "" { // the call has yet to find out
			list.HeldBackItems, list.ChangedItems = stored.HeldBackItems, stored.ChangedItems
			list.Repeats = stored.Repeats
		}
		if list.Items == nil && list.AtLeast == 0 { // nothing else would show that items are missing
			list.Error = cmp.Or(list.Error, stored.Error)
		}
		if l.since.Load() != nil {
			list.Listed = l.withThisCall(list.Listed)
		}
		*stored = list
	})
}

// withThisCall returns a mark that also covers the present call.
func (l *ListRecord) withThisCall(mark expiry.Listing) expiry.Listing {
	if l.Ledger.Renewal == ledger.RenewAlways {
		return mark.With(idem.StoreNow(l.Store), l.Ledger.Retention)
	}
	return mark.WithAny(idem.StoreNow(l.Store))
}

// keepsItem notes that the call has listed an item without changing its record. That is no use of
// the item if the call only looks, and needs no mark in a period, whose end counts instead.
func (s *Scheduler[T, D]) keepsItem() {
	if !s.DryRun && s.Limit != 0 && !s.List.Periodic {
		s.List.keepsItem()
	}
}

// keepsItem has a short call store the mark with the size of its list, and a long one also on its way.
func (l *ListRecord) keepsItem() {
	since, wait := l.since.Load(), sizeAfter
	if l.marks.Load() {
		wait = expiry.ListingSpan
	}
	if since != nil && time.Since(*since) < wait {
		return
	}
	now := time.Now().Round(0) // the wall clock also counts the time in which the machine sleeps
	if l.since.CompareAndSwap(since, &now) && since != nil {
		l.marks.Store(true)
		_ = l.MarkListed() // the write at the end reports a failure
	}
}

// markFirstItems stores the mark if the call has kept items without doing so, as when a pipe pauses.
func (l *ListRecord) markFirstItems() {
	if l.since.Load() != nil && !l.marks.Swap(true) {
		_ = l.MarkListed() // the write at the end reports a failure
	}
}

// MarkListed stores that the call keeps items of its scope now.
func (l *ListRecord) MarkListed() error {
	return l.update(func(list *worklist.Stored) {
		list.Listed = l.withThisCall(list.Listed)
	})
}

// UpdateFolder changes the stored folder. Items depend on that, so it waits as long as a claim.
func (l *ListRecord) UpdateFolder(ctx context.Context, change func(*worklist.Folder)) error {
	return l.write(ctx, func(list *worklist.Stored) { change(&list.Folder) })
}

// update is write within sizeTime.
func (l *ListRecord) update(change func(*worklist.Stored)) error {
	ctx, cancel := context.WithTimeout(context.Background(), sizeTime)
	defer cancel()
	return l.write(ctx, change)
}

// write changes the value of the scope's record, and stores it if it differs. It creates no record.
func (l *ListRecord) write(ctx context.Context, change func(*worklist.Stored)) error {
	rec, err := l.Store.Get(ctx, idem.Key{Scope: kind.EachCommand, ID: l.Ledger.Scope})
	for (err == nil || errors.Is(err, idem.ErrConflict)) && rec.Version != 0 {
		var list worklist.Stored
		_ = json.Unmarshal(rec.Value, &list) // a record may have no list yet
		change(&list)
		var value []byte
		if value, err = json.Marshal(list); err != nil || bytes.Equal(rec.Value, value) {
			return err
		}
		rec.Value, rec.UpdatedAt = value, idem.StoreNow(l.Store) // import keeps the newer size
		if rec, err = l.Store.Swap(ctx, rec.Version, rec); err == nil {
			break
		}
	}
	if errors.Is(err, idem.ErrNotFound) || errors.Is(err, idem.ErrConflict) {
		return nil
	}
	return err
}
