package bulk

import (
	"context"
	"sync"
)

// WritesAtOnce is how many writes are made at the same time, so that the store can make many durable with one sync.
const WritesAtOnce = 512

// AtOnce makes a call for each item at the same time and returns what came of them, and the first error. What was not called
// because ctx has ended came to the zero R.
func AtOnce[T, R any](ctx context.Context, items []T, call func(T) (R, error)) ([]R, error) {
	results, errs := make([]R, len(items)), make([]error, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		if ctx.Err() != nil {
			errs[i] = context.Cause(ctx)
			break
		}
		calls.Go(func() { results[i], errs[i] = call(item) })
	}
	calls.Wait()
	for _, err := range errs {
		if err != nil {
			return results, err
		}
	}
	return results, nil
}
