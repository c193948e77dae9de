package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/bench/internal/sqlitebuild"
)

// batchRound is how long SQLite runs in one round. A batch then gets twice as many items.
const batchRound = 2 * time.Second

// BenchmarkBatch compares batch.Run with a loop that commits a claim and a result to SQLite, with
// a group commit if there are several workers. One iteration is one round of each.
func BenchmarkBatch(b *testing.B) {
	require.NoError(b, sqlitebuild.Check())
	for _, workers := range []int{1, 32} {
		b.Run(fmt.Sprintf("workers=%d", workers), func(b *testing.B) {
			dir := b.TempDir()
			var sqlite store = &sqliteStore{}
			if workers > 1 {
				sqlite = &sqliteGroup{}
			}
			require.NoError(b, sqlite.Setup(target{Dir: dir}))
			held, err := idem.Open(filepath.Join(dir, "held.db"))
			require.NoError(b, err)
			shared, err := idem.OpenShared(filepath.Join(dir, "shared.db"))
			require.NoError(b, err)

			figures := make(map[string][]float64)
			measure := func() {
				loop, err := runRound(sqlite, workers, batchRound)
				require.NoError(b, err)
				figures["sqlite-items/s"] = append(figures["sqlite-items/s"], loop.rate())
				for unit, g := range map[string]*idem.Guard{"Open/sqlite": held, "OpenShared/sqlite": shared} {
					figures[unit] = append(figures[unit], runBatch(b, g, workers, 2*loop.Ops).rate()/loop.rate())
				}
			}
			measure() // the stores begin their journals
			clear(figures)
			for b.Loop() {
				measure()
			}
			for unit, values := range figures {
				b.ReportMetric(middle(values), unit)
			}
			b.ReportMetric(0, "ns/op")
			require.NoError(b, held.Close())
			require.NoError(b, shared.Close())
			require.NoError(b, sqlite.Close())
		})
	}
}

// runBatch times one batch of new items.
func runBatch(b *testing.B, g *idem.Guard, workers, items int) round {
	ids := make([]string, items)
	for i := range ids {
		ids[i] = idemKey(newKey()).ID
	}
	began := time.Now()
	summary, err := batch.Run(b.Context(), g, keyScope, slices.Values(ids), idem.IDFor,
		func(context.Context, string) ([]byte, error) { return newValue(resultBytes), nil }, batch.Workers(workers))
	elapsed := time.Since(began)
	require.NoError(b, err)
	require.Equal(b, items, summary.Completed)
	return round{Ops: items, Elapsed: elapsed}
}
