package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/schedule/periodic"
)

// Stored is an item as its record shows it.
type Stored[R any] struct {
	Key idem.Key
	// Label is the text of the option Label. A record does not keep the item itself.
	Label string
	// Status is Completed, Failed, Interrupted or InProgress, as idemctl stats counts the item.
	// One that waits under idem.WithBackoff is Failed.
	Status Status
	// Err is nil only if the item is Completed. Otherwise it matches idem.ErrInterrupted,
	// idem.ErrInProgress, idem.ErrFailed for a permanent failure, idem.ErrMismatch if the last call
	// rejected the item's changed input, or idem.ErrCorrupt or idem.ErrFormat for an unreadable
	// record. Of a failure that the next call retries, only the text remains.
	// An item whose input has changed keeps its completed record, so do not forget every failed one.
	Err error

	record idem.Record
}

// Result returns the item's result, or else Err. It has the errors of a replay: see idem.Do.
func (it Stored[R]) Result() (value R, err error) {
	if it.Err != nil {
		return value, it.Err
	}
	return idem.Internal.Replay[R](it.record)
}

// Only makes Items yield only the items with one of the given statuses, which must be those of
// Stored. Run rejects it.
func Only(status Status, more ...Status) Option {
	return func(s *settings) { s.only = append([]Status{status}, more...) }
}

// Items reads a batch back without its list, in the byte order of the ids. R is the type of its
// results. It changes nothing and holds few records in memory, and the loop may call the guard, as
// to Settle an item. An error ends the sequence.
//
// Items yields each key that has a record, also if the last list no longer had it. An item that has
// not started or whose id is invalid has none: idem.Guard.Counts counts those. To read the results
// in the order of a list, call Run or RunGroups with DryRun and OnItem.
//
// Under With(idem.WithOncePer(...)), Items reads the period that Run would use now. For another
// period, pass its whole scope, such as "dump@2026-12-28@UTC", without that option. Items ignores
// the options other than With and Only, so a tool can pass it those of Run.
func Items[R any](ctx context.Context, g *idem.Guard, scope string, opts ...Option) iter.Seq2[Stored[R], error] {
	var s settings
	for _, o := range opts {
		o(&s)
	}
	return func(yield func(Stored[R], error) bool) {
		if err := readItems(ctx, g, scope, &s, yield); err != nil {
			yield(Stored[R]{}, fmt.Errorf("read batch %q: %w", scope, err))
		}
	}
}

// readItems is Items, but returns the error that ends the sequence.
func readItems[R any](ctx context.Context, g *idem.Guard, scope string, s *settings, yield func(Stored[R], error) bool) error {
	if g == nil {
		return fmt.Errorf("%w: the guard is nil", idem.ErrInvalidInput)
	}
	for _, status := range s.only {
		if !slices.Contains([]Status{Completed, Failed, Interrupted, InProgress}, status) {
			return fmt.Errorf("%w: Only: no stored item has the status %q", idem.ErrInvalidInput, status)
		}
	}
	selects := func(status Status) bool { return s.only == nil || slices.Contains(s.only, status) }
	scope, err := currentScope[R](ctx, g, scope, s.call)
	if err != nil {
		return err
	}
	store := g.Store()
	watched := idem.Internal.ReadList(ctx, store, scope).Watch(idem.StoreNow(store))
	for rec, err := range store.Scan(ctx, idem.Query{Prefix: scope + "/", OmitValues: !selects(Completed)}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return err
		}
		it := Stored[R]{Key: rec.Key, Label: rec.Label, Status: Failed, Err: err, record: rec}
		if err == nil {
			it.Status, it.Err = storedOutcome(ctx, g, watched, &rec)
		}
		if it.Status != "" && selects(it.Status) && !yield(it, nil) {
			break
		}
	}
	return nil
}

// currentScope returns the scope in which Run would keep its items now.
func currentScope[R any](ctx context.Context, g *idem.Guard, scope string, opts []idem.CallOption) (string, error) {
	terms, err := idem.Internal.Terms[R](ctx, g, scope, opts)
	if err == nil {
		err = idem.Internal.CheckComplete(ctx, g)
	}
	if err != nil || terms.Turn == nil {
		return scope, err
	}
	c := periodic.Call{Store: g.Store(), Period: terms.Turn.Current, Job: scope, Scope: period.Scope(scope, terms.Turn.Name)}
	if err := (idem.Key{Scope: c.Scope, ID: "id"}).Validate(); err != nil {
		return "", err
	}
	err = c.Adopt(ctx)
	return c.Scope, err
}

// storedOutcome returns the status under which the reports count a record, or "" if they omit it,
// and the error of its item.
func storedOutcome(ctx context.Context, g *idem.Guard, watched *worklist.Watch, rec *idem.Record) (Status, error) {
	status := idem.StatusOf(ctx, g.Store(), *rec)
	var counted worklist.Keys
	switch idem.Internal.Count(&counted, watched, rec, status); {
	case counted.Done > 0:
		return Completed, nil
	case counted.Running > 0:
		return InProgress, fmt.Errorf("%q: %w", rec.Key.String(), idem.ErrInProgress)
	case counted.Interrupted > 0:
		return Interrupted, &idem.InterruptedError{Record: *rec}
	case counted.Failed == 0:
		return "", nil
	case status == idem.StatusRetryable:
		return Failed, errors.New(cmp.Or(rec.Error, "the attempt failed"))
	case rec.Error == note.InputChanged:
		return Failed, fmt.Errorf("%q: %w", rec.Key.String(), idem.ErrMismatch)
	}
	return Failed, idem.Internal.StoredFailure(g, *rec)
}
