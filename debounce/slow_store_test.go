package debounce_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

const stormInterval = 10 * time.Second

// distantStore delays each request and each answer, and counts the writes that take effect.
type distantStore struct {
	*idem.MemoryStore
	there, back time.Duration
	writes      atomic.Int32
}

func (s *distantStore) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	return s.send(ctx, func() (idem.Record, error) { return s.MemoryStore.Create(ctx, rec) })
}

func (s *distantStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	return s.send(ctx, func() (idem.Record, error) { return s.MemoryStore.Swap(ctx, version, rec) })
}

func (s *distantStore) send(ctx context.Context, write func() (idem.Record, error)) (idem.Record, error) {
	retry.Sleep(ctx, s.there)
	rec, err := write()
	if err == nil {
		s.writes.Add(1)
	}
	time.Sleep(s.back) // a write that has begun cannot be canceled
	return rec, err
}

// storm calls for twenty intervals, and returns when calls were allowed.
func storm(t *testing.T, store idem.Store, pause, timeout time.Duration) (allowed []time.Time) {
	d := newDebouncer(t, store, stormInterval)
	var mu sync.Mutex
	var calls sync.WaitGroup
	for range 20 * stormInterval / pause {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			decision, err := d.Allow(ctx, "alert")
			assert.NoError(t, err)
			assert.NoError(t, ctx.Err(), "the answer is late")
			assert.Equal(t, decision.Allowed, decision.RetryAfter == 0)
			mu.Lock()
			defer mu.Unlock()
			if decision.Allowed {
				allowed = append(allowed, time.Now())
			}
		})
		time.Sleep(pause)
	}
	calls.Wait()
	return allowed
}

func TestStormOnASlowStore(t *testing.T) {
	t.Parallel()
	for _, percent := range []time.Duration{1, 20, 45, 60, 90, 130, 300} {
		write := stormInterval * percent / 100
		timeouts := []time.Duration{time.Hour}
		if write < stormInterval {
			timeouts = append(timeouts, write*3/2)
		}
		for _, there := range []time.Duration{write / 20, write / 2, write * 19 / 20} {
			for _, pause := range []time.Duration{709 * time.Millisecond, 4001 * time.Millisecond} {
				for _, timeout := range timeouts {
					t.Run(fmt.Sprintf("write=%s,there=%s,pause=%s,timeout=%s", write, there, pause, timeout), func(t *testing.T) {
						synctest.Test(t, func(t *testing.T) {
							checkStorm(t, &distantStore{MemoryStore: newMemory(t), there: there, back: write - there}, pause, timeout)
						})
					})
				}
			}
		}
	}
}

func checkStorm(t *testing.T, store *distantStore, pause, timeout time.Duration) {
	write, last := store.there+store.back, time.Now()
	allowed := storm(t, store, pause, timeout)
	for _, at := range append(allowed, time.Now()) {
		require.LessOrEqual(t, at.Sub(last), 2*stormInterval+3*write, "nobody was allowed for too long")
		last = at
	}
	if write >= stormInterval/2 {
		return
	}
	require.EqualValues(t, len(allowed), store.writes.Load())
	for i := 1; i < len(allowed); i++ {
		require.GreaterOrEqual(t, allowed[i].Sub(allowed[i-1]), stormInterval-write)
	}
}
