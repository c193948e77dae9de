package idempg_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
)

// BenchmarkNewKey runs an empty function under a new key, beside what one would write by hand: a row that is inserted unless
// it is there, and updated with the result. The two take short turns, so that what else the machine does hits both; an
// iteration is a turn of each. The server writes every commit to disk.
func BenchmarkNewKey(b *testing.B) {
	s := ownServer(b, "fsync=on")
	pool, err := s.connect("pool_max_conns=32")
	require.NoError(b, err)
	defer pool.Close()
	require.NoError(b, idempg.Migrate(b.Context(), pool, ""))
	_, err = pool.Exec(b.Context(), "CREATE TABLE byhand (key text PRIMARY KEY, claim bytea, result bytea)")
	require.NoError(b, err)
	store, err := idempg.Open(b.Context(), pool, idempg.Config{})
	require.NoError(b, err)
	defer store.Close()
	g, err := idem.New(store)
	require.NoError(b, err)
	defer g.Close()
	guarded := func(ctx context.Context, key string) error {
		_, err := idem.Do(ctx, g, idem.Key{Scope: "bench", ID: key}, nil, func(context.Context, *idem.Attempt) (int, error) { return 1, nil })
		return err
	}
	for _, callers := range []int{1, 32, 128} {
		b.Run(fmt.Sprint(callers), func(b *testing.B) {
			var ratios []float64
			var total [2]float64
			for range b.N {
				ours := turn(b, callers, guarded)
				theirs := turn(b, callers, func(ctx context.Context, key string) error { return byHand(ctx, pool, key) })
				ratios = append(ratios, ours/theirs)
				total[0] += ours
				total[1] += theirs
			}
			slices.Sort(ratios)
			b.ReportMetric(total[0]/float64(b.N), "idempg/s")
			b.ReportMetric(total[1]/float64(b.N), "by-hand/s")
			b.ReportMetric(ratios[len(ratios)/2], "ratio")
		})
	}
}

func byHand(ctx context.Context, pool *pgxpool.Pool, key string) error {
	tag, err := pool.Exec(ctx, "INSERT INTO byhand (key, claim) VALUES ($1, $2) ON CONFLICT DO NOTHING", key, []byte("claim"))
	if err != nil || tag.RowsAffected() == 0 {
		return fmt.Errorf("claim %q: %w", key, pgx.ErrNoRows)
	}
	_, err = pool.Exec(ctx, "UPDATE byhand SET claim = NULL, result = $2 WHERE key = $1", key, []byte("1"))
	return err
}

// turn returns how many new keys a second the callers get done.
func turn(b testing.TB, callers int, do func(ctx context.Context, key string) error) float64 {
	run := rand.Text()
	var done atomic.Int64
	var working sync.WaitGroup
	began := time.Now()
	for range callers {
		working.Go(func() {
			for time.Since(began) < 250*time.Millisecond {
				if err := do(b.Context(), fmt.Sprint(run, done.Add(1))); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	working.Wait()
	return float64(done.Load()) / time.Since(began).Seconds()
}
