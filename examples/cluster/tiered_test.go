package main

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/linear"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tiered"
)

// TestTieredIsLinearizable: with Redis in front of PostgreSQL the clients of three processes see one order of changes.
func TestTieredIsLinearizable(t *testing.T) {
	needs.Time(t)
	redis, postgresql := startPair(t, "redis"), startPair(t, "postgresql")
	var processes []idem.Store
	for range 3 {
		pool, err := pgxpool.New(t.Context(), dbserver.PostgresAddress(postgresql.leader().dir))
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		require.NoError(t, idempg.Migrate(t.Context(), pool, ""))
		back, err := idempg.Open(t.Context(), pool, idempg.Config{CacheBytes: -1, Timeout: time.Minute}) // what it keeps may be older than the copies in Redis
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, back.Close()) })
		// It waits for Redis as long as it takes: a process that goes on without may see later what others have changed.
		client, err := redisClient(redis.leader().dir)
		require.NoError(t, err)
		t.Cleanup(client.Close)
		front, err := idemredis.Open(t.Context(), client, idemredis.Config{Replicas: 1, Timeout: time.Minute})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, front.Close()) })
		store, err := tiered.New(front, back, tiered.Config{Timeout: time.Minute})
		require.NoError(t, err)
		processes = append(processes, store)
	}
	history, err := linear.Clients{Count: 10, Calls: 150, Keys: 4}.Run(t.Context(), processes...)
	require.NoError(t, err)
	linear.Check(t, history)
}
