package result

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// watched counts scans and the records that they yield, and yields some records as corrupt.
type watched struct {
	idem.Store
	scans, yielded int
	corrupt        map[idem.Key]bool
}

func (s *watched) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	s.scans++
	return func(yield func(idem.Record, error) bool) {
		for rec, err := range s.Store.Scan(ctx, q) {
			s.yielded++
			if s.corrupt[rec.Key] {
				rec, err = idem.Record{Key: rec.Key, Version: rec.Version}, idem.ErrCorrupt
			}
			if !yield(rec, err) {
				return
			}
		}
	}
}

func refersToValue(rec idem.Record) (uint64, bool) { return value(rec.Key.ID).Version, true }

// plant stores n empty chunks, and a record in the given state unless that is zero.
func plant(t *testing.T, store idem.Store, v Chunks, n int, state idem.State) {
	t.Helper()
	now := idem.StoreNow(store)
	end := now.Add(time.Hour)
	if state != 0 {
		_, err := store.Create(t.Context(), idem.Record{Key: v.Key, State: state, Owner: "o", StartedAt: now, LeaseUntil: end, ExpiresAt: end})
		require.NoError(t, err)
	}
	for i := range n {
		_, err := store.Create(t.Context(), idem.Record{Key: v.chunk(i), State: idem.Completed, Note: v.Key.String(), CreatedAt: now, ExpiresAt: end})
		require.NoError(t, err)
	}
}

func TestSweeperIsLinear(t *testing.T) {
	t.Parallel()
	const values, length = 90, 4
	for budget, scans := range map[time.Duration]int{0: values * length, time.Hour: 1} {
		store := &watched{Store: newStore(t), corrupt: map[idem.Key]bool{}}
		states := []idem.State{0, idem.Completed, idem.Processing}
		for i := range values {
			v := value(fmt.Sprint(i))
			plant(t, store, v, length, states[i%3])
			store.corrupt[v.chunk(i%(length+1))] = true
		}
		sweeper := ChunkSweeper{Kind: "test.chunk", Refers: refersToValue}
		for more := true; more; {
			var err error
			more, err = sweeper.Step(t.Context(), store, budget)
			require.NoError(t, err)
			require.LessOrEqual(t, store.scans, scans)
		}
		require.Equal(t, budget == 0, store.scans > values, "a step ends with its budget")
		require.LessOrEqual(t, store.yielded, values*length+2*store.scans)
		for i := range values {
			n, err := value(fmt.Sprint(i)).Count(t.Context(), store.Store)
			require.NoError(t, err)
			require.Equal(t, min(i%3, 1)*length, n, "value %d, budget %s", i, budget)
		}
	}
}

func TestSweepSkipsWhatItNeedNotRead(t *testing.T) {
	t.Parallel()
	store := &watched{Store: newStore(t)}
	plant(t, store, value("long"), 100, idem.Completed)
	plant(t, store, value("purged"), 50, 0)
	require.NoError(t, SweepChunksOf(t.Context(), store, "test.chunk", value("purged").Key, refersToValue))
	require.Equal(t, 50, store.yielded)
	require.NoError(t, SweepChunks(t.Context(), store, "test.chunk", refersToValue))
	require.Equal(t, 50+seekAfter, store.yielded)
}
