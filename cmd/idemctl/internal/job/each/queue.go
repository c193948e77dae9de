package each

import (
	"context"
	"sync/atomic"
	"time"
)

// itemQueue reads a list ahead of the batch, so that a list that stalls never keeps the batch from stopping.
type itemQueue struct {
	items  chan item
	err    error // why the list ended early; valid once items is closed
	isFile bool  // the list is finite and cannot stall

	size  atomic.Pointer[int64] // nil until the length is known
	sized chan struct{}         // closed when the reader has set size
	close context.CancelFunc
}

// readAhead starts to read a list. signalled ends with a signal. A read of standard input cannot be cancelled, so after close the
// goroutine ends with that read or with the process.
func readAhead(signalled context.Context, v *invocation) *itemQueue {
	l := v.list
	q, ahead := &itemQueue{sized: make(chan struct{}), isFile: l.file != nil}, 1024
	var kept int64 // by keepFile
	switch {
	case q.isFile:
		kept = l.count()
		q.size.Store(&kept)
	case wantsProgress(v.app):
		ahead = 1 << 17 // to find the end of a pipe early
	case v.flags.keepsListed():
		ahead = keepAhead
	}
	open, cancel := context.WithCancel(context.Background())
	q.items, q.close = make(chan item, ahead), cancel
	go func() {
		defer close(q.items)
		var n int64
		for it, err := range judged(v) {
			if err != nil {
				q.err = v.reject(signalled, err)
				q.size.Store(nil)
				return
			}
			if it.number > kept { // all of a pipe, and what was appended to a file
				v.ledger.keep(it)
			}
			select {
			case q.items <- it:
				n++
			case <-open.Done():
				return
			}
		}
		if q.isFile || signalled.Err() == nil { // Ctrl-C also ends the writer of a pipe, wherever it is
			q.size.Store(&n)
			close(q.sized)
		}
	}()
	return q
}

// next returns the next item. Without one, ended reports whether the list has no more, rather than ctx or stalled having come first.
func (q *itemQueue) next(ctx context.Context, stalled <-chan time.Time) (it item, ok, ended bool) {
	select {
	case it, ok = <-q.items:
		return it, ok, !ok
	case <-ctx.Done():
	case <-stalled:
	}
	return item{}, false, false
}
