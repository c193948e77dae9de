package main

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/migrate"
)

// BenchmarkCopy moves 20,000 results of 200 bytes each way between a file, PostgreSQL and Redis. records/s does not count
// the 10 seconds that Copy waits at the end.
func BenchmarkCopy(b *testing.B) {
	const count = 20_000
	secret := make([]byte, 32)
	redis, err := openRedis(b.Context(), startPair(b, "redis").leader().dir, secret)
	require.NoError(b, err)
	postgres, err := openPostgres(b.Context(), startPair(b, "postgresql").leader().dir, secret)
	require.NoError(b, err)
	file, err := idem.OpenBoltStore(b.Context(), filepath.Join(b.TempDir(), "idem.db"), idem.BoltConfig{Secret: secret})
	require.NoError(b, err)
	defer file.Close()

	fill(b, file, count)
	for _, way := range []struct {
		name     string
		from, to idem.Store
	}{
		{"file-postgresql", file, postgres},
		{"postgresql-redis", postgres, redis},
		{"redis-postgresql", redis, postgres},
		{"postgresql-file", postgres, file},
		{"file-redis", file, redis},
		{"redis-file", redis, file},
	} {
		b.Run(way.name, func(b *testing.B) {
			if b.N > 1 {
				b.Skip("run it with -benchtime 1x: the records are there once")
			}
			moving, err := migrate.Move(b.Context(), way.from, way.to)
			require.NoError(b, err)
			require.NoError(b, moving.Switch(b.Context()))
			began := time.Now()
			var took time.Duration
			require.NoError(b, moving.Copy(b.Context(), func(int64, int64) { took = time.Since(began) }))
			b.ReportMetric(count/took.Seconds(), "records/s")
		})
	}
}

// fill stores so many results.
func fill(b *testing.B, store idem.Store, count int) {
	const workers = 32
	now := idem.StoreNow(store)
	var filling sync.WaitGroup
	for worker := range workers {
		filling.Go(func() {
			for i := worker; i < count; i += workers {
				_, err := store.Create(b.Context(), idem.Record{
					Key: idem.Key{Scope: "charge", ID: fmt.Sprint("order-", i)}, State: idem.Completed,
					CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(24 * time.Hour), Value: make([]byte, 200),
				})
				if err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	filling.Wait()
}
