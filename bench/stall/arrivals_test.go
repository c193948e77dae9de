package stall

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	workTime    = 100 * time.Millisecond
	cleanupTime = 5 * time.Second // for a store to withdraw claims in the background
	auditLimit  = time.Minute     // for reading the records and sending the duplicates
	resultBytes = 400
)

func keyOf(i int) string { return fmt.Sprintf("order-%012d", i) }

// work ignores cancellation, like a request that has already been sent.
func (c *call) work() []byte {
	c.runs++
	time.Sleep(workTime)
	return make([]byte, resultBytes)
}

// measure applies a load to a store and returns the history of every key.
func measure(ctx context.Context, s store, l load, start time.Time) ([]call, error) {
	calls := arrive(ctx, s, l, start)
	time.Sleep(cleanupTime)

	ctx, cancel := context.WithTimeout(ctx, auditLimit)
	defer cancel()
	states, err := s.states(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the records: %w", err)
	}
	for i := range calls {
		calls[i].stored = states[keyOf(i)]
	}
	sendDuplicates(ctx, s, calls)
	return calls, ctx.Err()
}

// arrive starts each call on schedule, however many are still waiting, and returns when all have ended.
func arrive(ctx context.Context, s store, l load, start time.Time) []call {
	calls := make([]call, l.total())
	var running sync.WaitGroup
	for i := range calls {
		due := start.Add(l.arrival(i))
		time.Sleep(time.Until(due))
		running.Go(func() {
			ctx, cancel := context.WithDeadline(ctx, due.Add(l.deadline))
			defer cancel()
			err := s.do(ctx, keyOf(i), calls[i].work)
			calls[i].latency = time.Since(due)
			calls[i].failed = err != nil
		})
	}
	running.Wait()
	return calls
}

// sendDuplicates gives all work that has run the chance to run twice.
func sendDuplicates(ctx context.Context, s store, calls []call) {
	const callers = 16
	var running sync.WaitGroup
	for first := range callers {
		running.Go(func() {
			for i := first; i < len(calls); i += callers {
				if calls[i].runs > 0 {
					_ = s.do(ctx, keyOf(i), calls[i].work) // a key without a result rejects its duplicate
				}
			}
		})
	}
	running.Wait()
}
