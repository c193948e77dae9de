package groupcommit_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/groupcommit"
)

type op struct {
	class, size int
	written     int // how often
}

func newQueue(write func(group []*groupcommit.Op[*op]) <-chan struct{}) *groupcommit.Queue[*op] {
	return &groupcommit.Queue[*op]{
		Write:  write,
		Joins:  func(first, op *op) bool { return first.class == op.class },
		Size:   func(op *op) int { return op.size },
		MaxOps: 8, MaxBytes: 100,
	}
}

// TestEveryOpIsWrittenOnce runs many callers against a slow disk that is now and then busy, and
// some that lose patience.
func TestEveryOpIsWrittenOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var writing atomic.Int32
		var groups, full int
		q := newQueue(nil)
		q.Write = func(group []*groupcommit.Op[*op]) <-chan struct{} {
			require.EqualValues(t, 1, writing.Add(1), "one at a time")
			defer writing.Add(-1)
			groups++
			if groups%7 == 0 {
				busy := make(chan struct{})
				time.AfterFunc(5*time.Millisecond, func() { close(busy) })
				return busy
			}
			if len(group) > 1 {
				full++
			}
			time.Sleep(time.Millisecond)
			require.LessOrEqual(t, len(group), q.MaxOps)
			bytes := 0
			for _, o := range group {
				require.Equal(t, group[0].Value.class, o.Value.class)
				require.Less(t, bytes, q.MaxBytes, "it was full before")
				bytes += o.Value.size
				o.Value.written++
			}
			return nil
		}
		var callers sync.WaitGroup
		for i := range 50 {
			callers.Go(func() {
				random := rand.New(rand.NewPCG(uint64(i), 1))
				for range 200 {
					o := &op{class: random.IntN(2), size: random.IntN(30)}
					ctx, cancel := context.WithTimeout(t.Context(), time.Duration(1+random.IntN(40))*time.Millisecond)
					err := q.Do(ctx, o)
					cancel()
					if err == nil {
						require.Equal(t, 1, o.written)
					} else {
						require.ErrorIs(t, err, context.DeadlineExceeded)
						require.Zero(t, o.written)
						time.Sleep(time.Second)
						require.Zero(t, o.written, "it was taken back")
					}
				}
			})
		}
		callers.Wait()
		q.Wait()
		require.Greater(t, full, groups/4, "callers share their writes")
	})
}

// TestImpatientLeader: who would have to lead when the disk is free again may have gone.
func TestImpatientLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		busy := make(chan struct{})
		calls := 0
		q := newQueue(func([]*groupcommit.Op[*op]) <-chan struct{} {
			if calls++; calls == 1 {
				return busy
			}
			return nil
		})
		ctx, cancel := context.WithCancel(t.Context())
		first := make(chan error, 1)
		go func() { first <- q.Do(ctx, &op{}) }()
		synctest.Wait()
		second := make(chan error, 1)
		go func() { second <- q.Do(t.Context(), &op{}) }()
		synctest.Wait()
		cancel()
		require.ErrorIs(t, <-first, context.Canceled, "it does not wait for a disk that is busy")
		close(busy)
		require.NoError(t, <-second)
		require.Equal(t, 2, calls)
	})
}

// TestAppointedLeaderGivesUp has a caller lose patience just when it is to lead: whoever is next must lead instead.
func TestAppointedLeaderGivesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for range 100 { // since it may also have been quick enough to be in time
			ctx, cancel := context.WithCancel(t.Context())
			queued, calls := make(chan struct{}), 0
			q := newQueue(func([]*groupcommit.Op[*op]) <-chan struct{} {
				if calls++; calls == 1 {
					<-queued
					cancel()
				}
				return nil
			})
			var callers sync.WaitGroup
			for i, ctx := range []context.Context{t.Context(), ctx, t.Context()} {
				callers.Go(func() {
					if err := q.Do(ctx, &op{class: i}); i != 1 {
						require.NoError(t, err)
					}
				})
				synctest.Wait()
			}
			close(queued)
			callers.Wait()
		}
	})
}

// TestGivesUpWhileBusy has a caller lose patience while Write finds the disk busy, which puts the group back: it need not wait for the
// disk.
func TestGivesUpWhileBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		queued, busy, calls := make(chan struct{}), make(chan struct{}), 0
		q := newQueue(func([]*groupcommit.Op[*op]) <-chan struct{} {
			switch calls++; calls {
			case 1:
				<-queued
			case 2:
				cancel()
				time.Sleep(time.Millisecond)
				return busy
			}
			return nil
		})
		var outcomes [3]chan error
		for i, ctx := range []context.Context{t.Context(), t.Context(), ctx} {
			outcomes[i] = make(chan error, 1)
			go func() { outcomes[i] <- q.Do(ctx, &op{}) }()
			synctest.Wait()
		}
		close(queued)
		require.ErrorIs(t, <-outcomes[2], context.Canceled)
		close(busy)
		require.NoError(t, <-outcomes[0])
		require.NoError(t, <-outcomes[1])
	})
}

// TestAnswerAndFlush: a caller can go on early, and what its group has put off is written later.
func TestAnswerAndFlush(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var off, written atomic.Int32
		q := newQueue(nil)
		q.Write = func(group []*groupcommit.Op[*op]) <-chan struct{} {
			for _, o := range group {
				o.Answer()
				off.Add(1)
			}
			if len(group) == 0 {
				time.Sleep(time.Millisecond)
				written.Add(off.Swap(0))
			} else {
				time.AfterFunc(time.Millisecond, q.Flush)
			}
			return nil
		}
		require.NoError(t, q.Do(t.Context(), &op{}))
		require.NoError(t, q.Do(t.Context(), &op{}))
		require.Zero(t, written.Load())
		time.Sleep(3 * time.Millisecond / 2)
		q.Wait()
		require.EqualValues(t, 2, written.Load(), "who waits does so until it is written")
	})
}

// A program's test may open a store once, and use it both within a bubble and outside of it.
func TestQueueOutlivesABubble(t *testing.T) {
	t.Parallel()
	q := newQueue(func([]*groupcommit.Op[*op]) <-chan struct{} { return nil })
	synctest.Test(t, func(t *testing.T) { require.NoError(t, q.Do(t.Context(), &op{})) })
	require.NoError(t, q.Do(t.Context(), &op{}))
}

// BenchmarkLoneCaller measures what queueing costs beside the write.
func BenchmarkLoneCaller(b *testing.B) {
	q := newQueue(func(_ []*groupcommit.Op[*op]) <-chan struct{} { return nil })
	b.ReportAllocs()
	for b.Loop() {
		if err := q.Do(b.Context(), &op{}); err != nil {
			b.Fatal(err)
		}
	}
}
