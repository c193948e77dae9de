// Package batch runs a function once for each item of a sequence, and resumes where an earlier call
// stopped. It is to a Go program what idemctl each is to a shell job, and uses the same scheduler.
//
//	summary, err := batch.Run(ctx, guard, "upload", slices.Values(photos), Photo.ID, upload, batch.Workers(8))
//
// idemctl stats --scope, idemctl report and the web UI show the progress of a batch.
package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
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
// would affect every item, such as that of a full disk, stops the batch. The summary is valid with
// any error.
//
// When ctx ends, no more items start and the running ones finish: the context of fn has the values
// of ctx, but ends only with Abort. The error then matches context.Cause(ctx). An item that another
// process is running is awaited at the end.
//
// A duplicate runs once, and counts as skipped. An item fails without running if its id is invalid,
// or if an earlier item had the same id and another input. That takes up to 16 bytes of memory for each id.
//
// Unless the guard or With chooses a retention, which a preset does not, an item is remembered
// until 400 days after the last call that listed it.
//
// Run reads items in a separate goroutine, ahead of the workers, so the sequence must not reuse the
// memory of an item. An item that has not started leaves no record, and a later call must list it
// again. The length of the sequence is unknown until Run has read its end.
//
// After a stop, Run reads on for up to a second to count what remains. It does not wait for a
// sequence that is blocked, whose next yield returns false. If the sequence returns without another
// item after ctx has ended, it may have been cut short, so its length stays unknown. If it yields
// more, as from a buffered channel, Run takes its end for that of the list.
//
// A panic in the sequence, id, fn, Label or OnItem stops the batch, and continues in the caller of
// Run when the other running items have finished. It leaves the item of fn interrupted.
func Run[T, R any](ctx context.Context, g *idem.Guard, scope string, items iter.Seq[T], id func(T) string,
	fn func(context.Context, T) (R, error), opts ...Option,
) (Summary, error) {
	if g == nil || items == nil || id == nil || fn == nil {
		return Summary{}, fmt.Errorf("%w: batch %q: the guard, the sequence or a function is nil", idem.ErrInvalidInput, scope)
	}
	b := &batch[T, R]{guard: g, scope: scope, fn: fn}
	if err := b.configure(ctx, opts); err != nil {
		return Summary{}, fmt.Errorf("batch %q: %w", scope, err)
	}
	var err error
	var scheduling sync.WaitGroup
	scheduling.Go(func() { err = b.protect(func() error { return b.run(ctx, items, id) }) }) // OnItem may end that goroutine
	scheduling.Wait()
	if p := b.panicked.Load(); p != nil {
		panic(p)
	}
	if err != nil {
		err = fmt.Errorf("batch %q: %w", scope, err)
	}
	return b.summary(), err
}

// run is Run with valid arguments.
func (b *batch[T, R]) run(ctx context.Context, items iter.Seq[T], id func(T) string) (err error) {
	b.starting, b.stop = context.WithCancelCause(ctx)
	defer b.stop(nil)
	running, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abort(nil)
	if b.abort != nil {
		end := func() {
			b.stop(context.Cause(b.abort))
			abort(context.Cause(b.abort))
		}
		if b.abort.Err() != nil {
			end()
		}
		defer context.AfterFunc(b.abort, end)()
	}
	if b.starting.Err() != nil {
		return context.Cause(b.starting)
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
		Kind: b.terms.Kind, Unindexed: b.terms.Force, ComparesImported: b.terms.RerunOnChange, Amend: idem.Internal.Amend,
	})
	hasNoCommand := func(old *idem.Record) (bool, error) { return old.Fingerprint.IsZero(), nil }
	if _, err := b.ledger.RecordBatch(b.starting, idem.Fingerprint{}, "", b.DryRun, hasNoCommand); err != nil {
		b.ledger.Finish(false)
		return fmt.Errorf("store the record of the batch: %w", err)
	}

	s := &schedule.Scheduler[entry[T], detail[R]]{
		Settings: b.Settings, Starting: b.starting, Stop: b.stop,
		Queue:     schedule.ReadAhead(ctx, schedule.Source[entry[T]]{Items: b.entries(items, id), Ahead: readAhead, Unbuffered: true}),
		Postponed: &postponed[T]{}, Tally: &b.tally, List: &schedule.ListRecord{Store: store, Ledger: b.ledger, Periodic: b.terms.Turn != nil},
		LookUp: b.lookUp, Begin: b.begin, Perform: b.work, Count: b.count,
	}
	defer func() { err = b.windDown(ctx, s) }()
	s.Run(running)
	return nil
}

// windDown stores what the call has learned about its list, and returns the error of Run.
func (b *batch[T, R]) windDown(ctx context.Context, s *schedule.Scheduler[entry[T], detail[R]]) error {
	s.CountRemaining(ctx, schedule.Probe[entry[T]]{Indexed: b.indexed, Skips: b.skips})
	s.Queue.CloseAndWait()
	_ = s.RememberSize(nil) // no item depends on it, and the next call stores it again
	if err := b.ledger.Finish(b.ledger.Renewal == ledger.RenewAlways || s.StoppedMidway()).NotRenewed; err != nil {
		return errors.Join(b.conclude(ctx), fmt.Errorf("not all listed items were renewed, so they may expire and run again: %w", err))
	}
	return b.conclude(ctx)
}

// conclude returns the error of a batch that has ended.
func (b *batch[T, R]) conclude(ctx context.Context) error {
	t, cause := &b.tally, cmp.Or(context.Cause(b.starting), context.Cause(ctx))
	if schedule.IsPlanned(cause) || t.ReachedAll && b.firstErr == nil {
		cause = nil
	}
	cause = cmp.Or(b.fault, cause)
	if b.firstErr == nil {
		return cause
	}
	open := t.Failed + t.Interrupted + t.InProgress + t.Waiting
	return errors.Join(cause, fmt.Errorf("%w (%d of %d); the first is %w", ErrIncomplete, open, t.Items, b.firstErr))
}
