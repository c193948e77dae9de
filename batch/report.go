package batch

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/schedule"
)

// Status is the outcome of an item in one call of Run.
type Status string

// The values of Status. An item is done if it is Completed or Skipped.
const (
	Completed   Status = "completed"   // it ran in this call
	Skipped     Status = "skipped"     // it was done before, or is a duplicate of one that is done
	Failed      Status = "failed"      // now or permanently, or it was rejected
	Interrupted Status = "interrupted" // whether it did its work is unknown
	InProgress  Status = "in progress" // another process is still running it
	Waiting     Status = "waiting"     // it is not due under idem.WithBackoff
	WouldRun    Status = "would run"   // in a dry run
)

var statuses = [...]Status{
	schedule.Pending: WouldRun, schedule.Completed: Completed, schedule.Skipped: Skipped, schedule.Failed: Failed,
	schedule.Interrupted: Interrupted, schedule.Elsewhere: InProgress, schedule.Waiting: Waiting,
}

// Counts are the numbers of items with each Status.
type Counts struct {
	// Items is the sum of the other counts.
	Items int

	Completed, Skipped, Failed, Interrupted, InProgress, Waiting, WouldRun int
}

// Summary describes one call of Run.
type Summary struct {
	Counts
	// Stopped reports that the call ended before every item had a status.
	Stopped bool
	// Listed is the length of the list, or -1 if it is a sequence that was not read to its end.
	Listed int
	// Remaining is the number of distinct items that have no status and are not done, or -1 if unknown.
	Remaining int
	// NotStarted is the number of remaining items that have no record, or -1 if unknown.
	NotStarted int
}

// String returns the counts that are not 0, as in "5 items: 3 completed, 2 skipped".
func (c Counts) String() string {
	text, separator := human.Plural(c.Items, "item"), ": "
	for _, part := range []struct {
		n      int
		status Status
	}{
		{c.WouldRun, WouldRun}, {c.Completed, Completed}, {c.Skipped, Skipped}, {c.Failed, Failed},
		{c.Interrupted, Interrupted}, {c.InProgress, InProgress}, {c.Waiting, Waiting},
	} {
		if part.n > 0 {
			text += separator + human.Count(int64(part.n)) + " " + string(part.status)
			separator = ", "
		}
	}
	return text
}

// Item is what OnItem receives.
type Item[T, R any] struct {
	Input  T
	Key    idem.Key
	Status Status
	// Err is nil if the item is done or would run. Otherwise it is the error that idem.Do returns
	// for it, except that a duplicate only names the status of its original.
	Err error
	// Counts include this item.
	Counts Counts

	store idem.Store
	value R
}

// Result returns the item's result, or else Err. It reads the result of a skipped item from the store,
// and has the errors of a replay: see idem.Do. The error matches idem.ErrNotFound if there is no
// result yet, as for an item that would run.
func (it Item[T, R]) Result(ctx context.Context) (R, error) {
	if it.Status == Completed || it.Err != nil {
		return it.value, it.Err
	}
	rec, err := it.store.Get(ctx, it.Key)
	if err == nil && (rec.State != idem.Completed || it.Status == WouldRun) {
		err = idem.ErrNotFound
	}
	if err != nil {
		return it.value, fmt.Errorf("read the result of %q: %w", it.Key.String(), err)
	}
	return idem.Internal.Replay[R](rec)
}

// count, take, setAside and room connect the scheduler with the order of the reports.

func (b *batch[T, R]) count(e entry[T], o outcome[R]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.order.add(e, o)
}

func (b *batch[T, R]) take(e entry[T]) entry[T] {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.order.take(e)
	return e
}

func (b *batch[T, R]) setAside(e entry[T]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.order.setAside(e)
}

func (b *batch[T, R]) room() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.order.room()
}

// errReport stops a batch whose OnItem has returned an error.
var errReport = errors.New("OnItem has failed")

// emit adds the final outcome of an item to the tally, and reports it. The caller holds mu, or is
// the only goroutine that is left.
func (b *batch[T, R]) emit(e entry[T], o outcome[R]) {
	if e.duplicate && o.Status == schedule.Skipped {
		o.Cause = schedule.Duplicate
	}
	b.tally.Add(e.id, &o)
	key, err := b.key(e.id), o.Detail.err
	switch {
	case o.Status == schedule.Completed, o.Status == schedule.Skipped, o.Status == schedule.Pending:
	case o.Cause == schedule.Duplicate:
		err = fmt.Errorf("%q is a duplicate of an item with the status %q", key.String(), statuses[o.Status])
	case o.Status == schedule.Elsewhere:
		b.mayRecover, err = true, fmt.Errorf("%q: %w", key.String(), idem.ErrInProgress)
	case o.Status != schedule.Failed, o.Cause != schedule.Ran && o.Cause != schedule.Recorded:
		b.mayRecover = true
	}
	if p := b.panicked.Load(); o.Status == schedule.Interrupted && err == nil && p != nil { // its worker has ended
		err = p
	}
	if err != nil && b.firstErr == nil {
		b.firstErr = fmt.Errorf("%q: %w", e.id, err)
	}
	report := b.report
	if report == nil {
		return
	}
	b.report = nil // unless it returns without an error
	it := Item[T, R]{Input: e.item, Key: key, Status: statuses[o.Status], Err: err, Counts: b.counts(), store: b.guard.Store(), value: o.Detail.value}
	if b.fault = b.protect(func() error { return report(it) }); b.fault != nil {
		b.stop(errReport)
		return
	}
	b.report = report
}

func (b *batch[T, R]) counts() Counts {
	t := &b.tally
	return Counts{
		Items: int(t.Items), Completed: int(t.Completed), Skipped: int(t.Skipped), Failed: int(t.Failed),
		Interrupted: int(t.Interrupted), InProgress: int(t.InProgress), Waiting: int(t.Waiting), WouldRun: int(t.WouldRun),
	}
}

func (b *batch[T, R]) summary() Summary {
	known := func(n *int64) int {
		if n == nil {
			return -1
		}
		return int(*n)
	}
	t := &b.tally
	return Summary{
		Counts: b.counts(), Stopped: !t.ReachedAll,
		Listed: known(t.ListItems), Remaining: known(t.Remaining), NotStarted: known(t.NotStarted),
	}
}
