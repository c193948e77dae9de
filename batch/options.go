package batch

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/schedule"
)

// Option configures one call of Run or RunGroups. Of two options with the same name, the last one
// wins, except that With adds to the earlier ones.
type Option func(*settings)

type settings struct {
	schedule.Settings
	syncSettings
	limited     bool
	giveUpAfter int
	abort       context.Context
	only        []Status // of Items
	call        []idem.CallOption
	labelOf     any // a func(T) string
	onItem      any // a func(Item[T, R]) error, whose types only Run knows
}

// Workers runs n items at a time. The default is 1. A kill interrupts at most n items.
func Workers(n int) Option { return func(s *settings) { s.Workers = n } }

// Limit starts at most n items. Those that have failed in at least two calls in a row wait in memory
// until the list has ended, or has been blocked for a second while nothing runs, and then start with
// the oldest failure. A limit of 0 starts none, and only counts what remains.
func Limit(n int) Option { return func(s *settings) { s.Limit, s.limited = n, true } }

// Retries repeats a failed item up to n times within the call. The delay before a retry doubles each
// time, up to five minutes. A permanent failure is not repeated, and an unknown outcome only under
// idem.Rerun.
func Retries(n int, delay time.Duration) Option {
	return func(s *settings) { s.Retries, s.RetryDelay = n, delay }
}

// MaxFailures starts no more items after n have failed or were interrupted in this call. Failures that
// earlier calls have recorded do not count, and 0 means no limit.
//
// Without this option, a batch stops when ten attempts in a row have an unknown outcome, because an
// outage would otherwise leave every item for an operator. A group counts once, and only a success
// resets the count. That does not apply under idem.Rerun or idem.Reconcile.
func MaxFailures(n int) Option {
	return func(s *settings) { s.MaxFailures, s.StopsAtOutage = n, false }
}

// GiveUpAfter makes an item's failure permanent, as idem.Permanent does, once it has failed in n calls
// in a row. The Retries of one call count as one failure. The default, 0, means never.
//
// It does not give up on an error that is marked idem.Retryable, so mark those of an outage. Nor does
// it give up on an item with finished steps, which a new start would repeat.
func GiveUpAfter(n int) Option { return func(s *settings) { s.giveUpAfter = n } }

// DryRun runs nothing and writes nothing. The items that would run have the status WouldRun.
// OnItem then follows the list, so it can export the results of a finished batch.
func DryRun() Option { return func(s *settings) { s.DryRun = true } }

// Abort stops the batch when ctx ends, and also ends the contexts of the running items. An item that
// then returns its context's error is interrupted.
func Abort(ctx context.Context) Option { return func(s *settings) { s.abort = ctx } }

// With passes options to the idem.Do of every item, such as idem.WithBackoff or idem.WithRerunOnChange.
// idem.WithWait limits the whole wait for items in progress elsewhere, which otherwise has no limit.
//
// idem.WithForce is rejected, because a stopped batch could not tell which items it had reached. To
// run items again, call Guard.Forget for each of them first.
//
// idem.WithOncePer runs every item once in each period, as idemctl each --once-per does. Each period is
// a scope, such as "dump@2026-12-28@UTC", and a call keeps the period in which it began.
func With(opts ...idem.CallOption) Option {
	return func(s *settings) { s.call = append(s.call, opts...) }
}

// Label stores f(item) with each item that starts, as idem.WithLabel does. Workers call f
// concurrently. T must be that of Run.
func Label[T any](f func(T) string) Option { return func(s *settings) { s.labelOf = f } }

// OnItem calls f with the final outcome of every item, once that is durable. The calls do not overlap,
// and the batch waits for them. After an error, no more items start, f is not called again, and Run
// returns the error. T and R must be those of Run.
//
// Skipped means only that this id and input were done before. If f deletes finished files, put the
// hash of a file's content into its id, or a new file with an old name is deleted unprocessed.
//
// A duplicate is reported after its original. With one worker, the reports follow the list, except
// for items that another process holds, that Limit postpones or that were paused three times. At
// most 1,024 reports wait for an earlier one. The batch then stops reading, and starts an
// incomplete group.
//
// A worker claims its next item only after f has returned, so with one worker f may exit without
// blocking an item that never started. In a file, that takes two syncs for each item instead of one.
func OnItem[T, R any](f func(Item[T, R]) error) Option { return func(s *settings) { s.onItem = f } }

// configure applies the options, and rejects bad ones before anything is read or written.
func (b *batch[T, R]) configure(ctx context.Context, opts []Option) (err error) {
	b.Workers, b.Limit = 1, schedule.NoLimit
	b.StopsAtOutage, b.ListMayWait = true, true
	for _, o := range opts {
		o(&b.settings)
	}
	b.abort = cmp.Or(b.abort, context.Background())
	var fits, labelFits bool
	b.label, labelFits = b.labelOf.(func(T) string)
	b.report, fits = b.onItem.(func(Item[T, R]) error)
	switch {
	case b.onItem != nil && !fits:
		return fmt.Errorf("%w: OnItem has a %T, but this batch needs a %T", idem.ErrInvalidInput, b.onItem, b.report)
	case b.labelOf != nil && !labelFits:
		return fmt.Errorf("%w: Label has a %T, but this batch needs a %T", idem.ErrInvalidInput, b.labelOf, b.label)
	case b.only != nil:
		return fmt.Errorf("%w: Only applies only to Items", idem.ErrInvalidInput)
	case b.Workers < 1:
		return fmt.Errorf("%w: Workers must be at least 1, not %d", idem.ErrInvalidInput, b.Workers)
	case b.limited && b.Limit < 0, b.Retries < 0, b.RetryDelay < 0, b.MaxFailures < 0, b.giveUpAfter < 0:
		return fmt.Errorf("%w: Limit, Retries, MaxFailures and GiveUpAfter must not be negative", idem.ErrInvalidInput)
	}
	if b.terms, err = idem.Internal.Terms[R](ctx, b.guard, b.scope, b.call); err != nil {
		return err
	}
	if b.terms.Force {
		return fmt.Errorf("%w: a batch that is stopped under WithForce would skip the rest: call Guard.Forget for each item instead", idem.ErrInvalidInput)
	}
	b.Wait, b.StopsAtOutage = cmp.Or(b.terms.Wait, idem.UntilDeadline), b.StopsAtOutage && b.terms.NeedsOperator
	return nil
}
