// Package batch runs a function once for each item of a list, and resumes where an earlier call
// stopped. It is to a Go program what idemctl each is to a shell job, and uses the same scheduler.
//
//	summary, err := batch.Run(ctx, guard, "upload", photos, Photo.ID, upload, batch.Workers(8))
//
// idemctl stats --scope, idemctl report and the web UI show the progress of a batch.
package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/schedule"
	"github.com/idembolt/idem/internal/schedule/ledger"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// ErrIncomplete is matched by the error of a batch in which an item has failed, is interrupted, is
// in progress elsewhere or is not due. That error also wraps the error of the first such item.
var ErrIncomplete = errors.New("not all items are done")

// Run calls fn for each item that is not done yet, as idem.Do does with the key scope/id(item) and
// the item as its input. fn reaches its attempt with idem.AttemptFrom.
//
// The error is nil only if every item is done, or if Limit ended the call without a failure. A failed
// item does not stop the others, and keeps its history as under idem.WithKeepFailure. An error that
// would affect every item, such as that of a full disk, stops the batch. So do ten unknown outcomes
// in a row: see MaxFailures. The summary is valid with any error.
//
// For an enclosing call of idem.Do, the error is marked idem.Retryable, because each item has its own
// record. It is idem.Permanent if only permanent failures remain. That of OnItem keeps its meaning.
//
// When ctx ends, no more items start and the running ones finish: the context of fn has the values
// of ctx, but ends only with Abort. The error then matches context.Cause(ctx). An item that another
// process is running is awaited at the end, or while the list is blocked.
//
// A duplicate runs once. It counts as skipped if its original is done, and otherwise has the
// original's status. An item fails without running if its id is invalid, or if an earlier item had
// the same id and another input. That takes about 16 bytes of memory for each id.
//
// Unless the guard or With chooses a retention, which a preset does not, an item is remembered
// for as long as calls list it, and then as [idem.OpenShared] describes.
//
// A panic in the list, id, fn, Label or OnItem stops the batch, and continues in the caller of Run
// when the other running items have finished. It leaves the item of fn interrupted.
func Run[T, R any, L List[T]](ctx context.Context, g *idem.Guard, scope string, items L, id func(T) string,
	fn func(context.Context, T) (R, error), opts ...Option,
) (Summary, error) {
	b := &batch[T, R]{guard: g, scope: scope, id: id, fn: fn}
	return b.start(ctx, listOf[T](items), opts)
}

// start is Run or RunGroups.
func (b *batch[T, R]) start(ctx context.Context, items list[T], opts []Option) (Summary, error) {
	scope := b.scope // without a period
	if b.guard == nil || items.all == nil || b.id == nil || b.fn == nil && b.groupFn == nil {
		return Summary{}, fmt.Errorf("%w: batch %q: the guard, the sequence or a function is nil", idem.ErrInvalidInput, scope)
	}
	if err := b.configure(ctx, opts); err != nil {
		return Summary{}, fmt.Errorf("batch %q: %w", scope, err)
	}
	var err error
	var scheduling sync.WaitGroup
	scheduling.Go(func() { err = b.protect(func() error { return b.run(ctx, items) }) }) // OnItem may end that goroutine
	scheduling.Wait()
	if p := b.panicked.Load(); p != nil {
		panic(p)
	}
	if err = b.mark(err); err != nil {
		err = fmt.Errorf("batch %q: %w", scope, err)
	}
	return b.summary(), err
}

// run is start with valid arguments.
func (b *batch[T, R]) run(ctx context.Context, items list[T]) (err error) {
	b.starting, b.stop = context.WithCancelCause(ctx)
	defer b.stop(nil)
	running, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abort(nil)
	end := func() {
		b.stop(context.Cause(b.abort))
		abort(context.Cause(b.abort))
	}
	if b.abort.Err() != nil {
		end()
	}
	defer context.AfterFunc(b.abort, end)()
	if b.starting.Err() != nil {
		return context.Cause(b.starting)
	}

	if !b.DryRun {
		if b.files, err = b.openFiles(); err != nil {
			return err
		}
		defer b.files.close()
	}

	running, leave, err := b.enterPeriod(running)
	if err != nil {
		return err
	}
	defer leave()

	store, renewal := b.guard.Store(), schedule.RenewalOf(b.Settings, b.terms.Sliding)
	if b.terms.Turn != nil { // no call uses the scope after its period
		renewal = ledger.RenewNever
	}
	b.ledger = ledger.New(running, store, bulk.On(store), ledger.Settings{
		Scope: b.scope, Retention: b.terms.Retention, Sliding: b.terms.Sliding, Renewal: renewal,
		Kind: b.terms.Kind, ComparesImported: b.terms.RerunOnChange, Amend: idem.Internal.Amend, Forgotten: b.terms.Forgotten,
	})
	hasNoCommand := func(old *idem.Record) (bool, error) { return old.Fingerprint.IsZero(), nil }
	if _, err := b.ledger.RecordBatch(b.starting, idem.Fingerprint{}, "", b.DryRun, hasNoCommand); err != nil {
		b.ledger.Finish(false)
		return fmt.Errorf("store the record of the batch: %w", err)
	}

	b.order = newOrder(b.emit, b.Workers == 1 && b.report != nil)
	source := schedule.Source[entry[T]]{Items: b.entries(items.all), Ahead: readAhead, Size: items.size}
	s := &schedule.Scheduler[entry[T], detail[R]]{
		Settings: b.Settings, Starting: b.starting, Stop: b.stop,
		Queue:     schedule.ReadAhead(source, ctx, b.abort),
		Postponed: &postponed[T]{}, Tally: &b.tally, List: &schedule.ListRecord{Store: store, Ledger: b.ledger, Periodic: b.terms.Turn != nil},
		LookUp: b.lookUp, Begin: b.begin, Perform: b.work, Count: b.count,
		Take: b.take, SetAside: b.setAside, Room: b.room, PausedUntil: b.pauses.end,
	}
	defer func() { err = b.windDown(ctx, s) }()
	s.Run(running)
	b.order.close()
	return nil
}

// windDown stores what the call has learned about its list, and returns why it has stopped.
func (b *batch[T, R]) windDown(ctx context.Context, s *schedule.Scheduler[entry[T], detail[R]]) error {
	s.CountRemaining(ctx, schedule.Probe[entry[T]]{Indexed: b.indexed, Skips: b.skips})
	s.Queue.CloseAndWait()
	_ = s.RememberSize(nil) // no item depends on it, and the next call stores it again
	cause := b.stopCause(ctx, s.Queue.Err())
	if err := b.ledger.Finish(b.ledger.Renewal == ledger.RenewAlways || s.StoppedMidway()).NotRenewed; err != nil {
		return errors.Join(cause, fmt.Errorf("not all listed items were renewed, so they may expire and run again: %w", err))
	}
	return cause
}

// stopCause returns why a batch has ended early, apart from its items' errors and that of OnItem.
func (b *batch[T, R]) stopCause(ctx context.Context, listErr error) error {
	cause := cmp.Or(context.Cause(b.starting), context.Cause(ctx), context.Cause(b.abort))
	switch {
	case errors.Is(cause, schedule.ErrOutage):
		cause = fmt.Errorf("stopped, because %w", cause)
	case schedule.IsPlanned(cause), errors.Is(cause, errReport), errors.Is(cause, listErr):
		cause = nil
	case b.tally.ReachedAll && b.firstErr == nil:
		cause = nil
	}
	if listErr != nil {
		return errors.Join(cause, fmt.Errorf("list the items: %w", listErr))
	}
	return cause
}

// mark returns the error of Run, with the mark that says what it means for an enclosing call.
func (b *batch[T, R]) mark(stopped error) error {
	t, err := &b.tally, stopped
	if b.firstErr != nil {
		open := t.Failed + t.Interrupted + t.InProgress + t.Waiting
		err = errors.Join(stopped, fmt.Errorf("%w (%d of %d); the first is %w", ErrIncomplete, open, t.Items, b.firstErr))
	}
	switch {
	case pauseOf(b.fault) != nil:
		return idem.Retryable(errors.Join(b.fault, err))
	case b.fault != nil:
		return errors.Join(b.fault, idem.Retryable(err))
	case stopped == nil && t.ReachedAll && !b.mayRecover:
		return idem.Permanent(err)
	}
	return idem.Retryable(err)
}
