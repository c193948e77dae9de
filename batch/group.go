package batch

import (
	"context"
	"fmt"

	"github.com/idembolt/idem"
)

// Result is the outcome of one item of a group. Err means what the error of Run's function does.
type Result[R any] struct {
	Value R
	Err   error
}

// RunGroups is Run for a function that takes up to n items at a time, such as the call of a bulk
// API. Each item has its own record, and only pending items join a group, so the list may change
// between calls. Limit, MaxFailures and the summary count items, and Workers counts groups.
//
// fn returns one Result for each item, in their order, or else an error for the whole group. That
// error applies to every item, so mark it with idem.Unknown if some may have taken effect, as
// idemhttp.Send does. It is never permanent, and GiveUpAfter ignores it, because one bad item must
// not fail the others for good. If a server keeps rejecting whole groups for one item, run the batch
// once with an n of 1. A wrong number of results interrupts the whole group.
//
// A group is smaller than n if the list ends or is silent for 100 ms, if another process takes some
// of its items, or if it repeats some of an earlier group. In a file, it takes at most one commit
// for its claims and one for its outcomes. A kill interrupts at most one group for each worker.
//
// The context of fn ends if any of its items loses its lease. idem.AttemptFrom finds no attempt in
// it, so there are no steps. GroupKeys returns the keys of the items.
func RunGroups[T, R any, L List[T]](ctx context.Context, g *idem.Guard, scope string, items L, id func(T) string,
	n int, fn func(context.Context, []T) ([]Result[R], error), opts ...Option,
) (Summary, error) {
	if n < 1 || n > maxGroupSize {
		return Summary{}, fmt.Errorf("%w: batch %q: a group has from 1 to %d items, not %d", idem.ErrInvalidInput, scope, maxGroupSize, n)
	}
	b := &batch[T, R]{guard: g, scope: scope, id: id, groupFn: fn}
	b.GroupSize = n
	return b.start(ctx, listOf[T](items), opts)
}

// maxGroupSize lets the claims of a group be stored, and renewed, well within their lease.
const maxGroupSize = 10_000

type groupKeysKey struct{}

// GroupKeys returns the keys of the items that RunGroups has passed with ctx, in their order, or
// nil for another context. For a server that deduplicates, send each item's Key.ChildKey. It is
// the same in every group that the item joins, and includes the period of idem.WithOncePer.
func GroupKeys(ctx context.Context) []idem.Key {
	keys, _ := ctx.Value(groupKeysKey{}).([]idem.Key)
	return keys
}

// runGroup calls the function of RunGroups, and reports whether every item has succeeded.
func (b *batch[T, R]) runGroup(ctx context.Context, group []*attempt[T, R]) bool {
	items, keys, claims := make([]T, len(group)), make([]idem.Key, len(group)), make([]*idem.Attempt, len(group))
	for i, a := range group {
		items[i], keys[i], claims[i] = a.Item.item, b.key(a.Item.id), a.Detail.claim
	}
	values, succeeded := idem.Internal.RunGroup(ctx, claims, func(ctx context.Context) ([]R, []error) {
		mark := b.files.mark()
		results, err := b.groupFn(context.WithValue(ctx, groupKeysKey{}, keys), items)
		switch {
		case err == nil && len(results) != len(group):
			err = idem.Unknown(fmt.Errorf("the function returned %d results for %d items", len(results), len(group)))
		case err != nil && claims[0].Outcome(err) == idem.OutcomePermanent:
			err = idem.Retryable(err)
		}
		values, errs := make([]R, len(group)), make([]error, len(group))
		for i, a := range group {
			if errs[i] = err; err == nil {
				values[i], errs[i] = results[i].Value, b.giveUp(a, results[i].Err)
			}
		}
		b.review(group, errs, mark)
		return values, errs
	})
	for i, a := range group {
		a.Detail.value = values[i]
	}
	return succeeded
}
