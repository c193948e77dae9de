package each

import (
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// relisting is what a call knows about the expiry.Listing that it owes, which keeps --older-than from
// selecting its items. It is safe for concurrent use.
type relisting struct {
	since atomic.Pointer[time.Time] // of the first item that the call kept, and then of the last mark
	marks atomic.Bool               // the mark was stored apart from the size of the list
}

// keepsItem notes that the call keeps an item without changing its record. A short call stores the
// mark with the size of its list, and a long one also on its way.
func (l *listRecord) keepsItem() {
	if l.flags.renewal() == renewNever {
		return
	}
	since, wait := l.relisting.since.Load(), sizeAfter
	if l.relisting.marks.Load() {
		wait = expiry.ListingSpan
	}
	if since != nil && time.Since(*since) < wait {
		return
	}
	now := time.Now().Round(0) // the wall clock also counts the time in which the machine sleeps
	if l.relisting.since.CompareAndSwap(since, &now) && since != nil {
		l.relisting.marks.Store(true)
		_ = markListed(l.store, &l.flags) // the write at the end reports a failure
	}
}

// markFirstItems stores the mark if the call has kept items without doing so, as when a pipe pauses.
func (l *listRecord) markFirstItems() {
	if l.relisting.since.Load() != nil && !l.relisting.marks.Swap(true) {
		_ = markListed(l.store, &l.flags) // the write at the end reports a failure
	}
}

// markListed stores that the call keeps items of its scope now.
func markListed(store idem.Store, f *eachFlags) error {
	return updateList(store, f.Scope, func(list *summary.StoredList) {
		list.Listed = list.Listed.With(idem.StoreNow(store), f.Retention)
	})
}
