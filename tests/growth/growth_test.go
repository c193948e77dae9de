//go:build unix && !race

package growth_test

import (
	"context"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/overhead"
	"github.com/idembolt/idem/internal/testkit/pace"
)

// cost returns the least CPU time of several runs, each on a new store.
func cost(t testing.TB, rows, runs int, prepare, run func(site)) float64 {
	least := math.Inf(1)
	for range runs {
		s := newSite(t, rows)
		if prepare != nil {
			prepare(s)
		}
		runtime.GC()
		before := overhead.ProcessorTime(t)
		run(s)
		least = min(least, (overhead.ProcessorTime(t) - before).Seconds())
		require.NoError(t, s.guard.Close())
	}
	return least
}

// BenchmarkTenTimesTheRows reports how many times the CPU time grows, and fails above forty.
// Quadratic work approaches a hundred. Linear work can exceed twenty, because the small run fits
// the processor's caches better and is short enough to vary by a factor of two.
func BenchmarkTenTimesTheRows(b *testing.B) {
	for _, w := range workloads {
		b.Run(w.name, func(b *testing.B) {
			var small, large float64
			for b.Loop() {
				small += cost(b, w.rows, 2, w.prepare, w.run)
				large += cost(b, 10*w.rows, 2, w.prepare, w.run)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(large/small, "cpu-ratio")
			b.ReportMetric(large*1e6/float64(b.N*10*w.rows), "cpu-µs/row")
			require.LessOrEqual(b, large/small, 40.0)
		})
	}
}

// TestLargestTransactionInterruptsNoOtherKey fills a transaction with the smallest rows, which cost
// the most. Other keys are claimed meanwhile, and wait for the commit as long as a renewal would.
func TestLargestTransactionInterruptsNoOtherKey(t *testing.T) {
	needs.Time(t)
	for name, fill := range map[string]func(site, *idem.Tx, int) error{"bucket": putRow, "records": createRecord} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 0)
			s.rows = mostRows(s, fill)
			var others pace.Took
			_, err := idem.Do(t.Context(), s.guard, idem.Key{Scope: "pay", ID: "1"}, nil,
				func(ctx context.Context, _ *idem.Attempt) (int, error) {
					others = claimDuring(s, func() { s.eachRow(func(tx *idem.Tx, i int) error { return fill(s, tx, i) }) })
					return 1, context.Cause(ctx)
				}, idem.WithPolicy(idem.API)) // it has the shortest default lease
			require.NoError(t, err)
			longest := others.Claims[len(others.Claims)-1]
			t.Logf("%d rows delayed another key by %v", s.rows, longest.Round(time.Millisecond))
		})
	}
}

func putRow(_ site, tx *idem.Tx, i int) error { return tx.Bucket("b").Put([]byte(id(i)), nil) }

func createRecord(s site, tx *idem.Tx, i int) error {
	expires := time.Now().Add(time.Hour)
	_, err := tx.Records().Create(s.Context(), idem.Record{Key: idem.Key{Scope: "r", ID: id(i)}, State: idem.Completed, ExpiresAt: expires})
	return err
}

// mostRows returns how many rows fit into a transaction, and commits none.
func mostRows(s site, fill func(site, *idem.Tx, int) error) (rows int) {
	require.ErrorIs(s, s.store.Update(s.Context(), func(tx *idem.Tx) error {
		for rows = 0; ; rows++ {
			if err := fill(s, tx, rows); err != nil {
				return err
			}
		}
	}), idem.ErrInvalidInput)
	require.Greater(s, rows, idem.MaxTxBytes/256)
	return rows
}

// claimDuring runs new keys until fill has returned.
func claimDuring(s site, fill func()) (took pace.Took) {
	ctx, stop := context.WithCancel(s.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		took = pace.Do(ctx, s.TB, s.guard, 1)
	}()
	defer func() {
		stop()
		<-ended
	}()
	fill()
	return took
}
