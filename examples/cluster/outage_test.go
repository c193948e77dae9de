package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/promise"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// heartbeats differ between the processes that share a Redis: the default, none, and a long one.
var heartbeats = []time.Duration{0, -1, time.Minute}

// TestTortureOutages runs the end-to-end checker during the short outages of ordinary operation. None may lose an outcome.
func TestTortureOutages(t *testing.T) {
	for name, start := range map[string]func(*testing.T) promise.System{
		"postgresql": postgresOutages, "redis": redisOutages, "resharding": resharding,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
				system := start(t)
				system.Keys, system.Tick = 60, promise.RealTime
				promise.Check(t, random, system)
			})
		})
	}
}

func postgresOutages(t *testing.T) promise.System {
	pair := startPair(t, "postgresql")
	forwarded, endForwarder := startForwarder(t, pair)
	system := promise.System{Faults: []promise.Fault{endForwarder, pair.restart}}
	for _, dir := range []string{forwarded, pair.leader().dir, pair.leader().dir} {
		system.Stores = append(system.Stores, postgresStore(t, dir, idempg.Config{}))
	}
	return system
}

func postgresStore(t *testing.T, dir string, config idempg.Config) idem.Store {
	pool, err := pgxpool.New(t.Context(), dbserver.PostgresAddress(dir)+" pool_max_conns=8")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	require.NoError(t, idempg.Migrate(t.Context(), pool, ""))
	store, err := idempg.Open(t.Context(), pool, config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

func redisOutages(t *testing.T) promise.System {
	pair := startPair(t, "redis")
	forwarded, endForwarder := startForwarder(t, pair)
	system := promise.System{Faults: []promise.Fault{pair.lackReplicas, endForwarder, pair.restart}}
	for i, dir := range []string{forwarded, pair.leader().dir, pair.leader().dir} {
		client, err := redisClient(dir)
		require.NoError(t, err)
		system.Stores = append(system.Stores, redisStore(t, client, idemredis.Config{Replicas: 1, SessionTimeout: heartbeats[i]}))
	}
	return system
}

func redisStore(t *testing.T, client rueidis.Client, config idemredis.Config) idem.Store {
	t.Cleanup(client.Close)
	store, err := idemredis.Open(t.Context(), client, config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

// startForwarder returns a directory whose socket leads to the primary, and a fault that ends the forwarder and starts another.
func startForwarder(t *testing.T, to *servers) (string, promise.Fault) {
	dir, err := os.MkdirTemp(to.cluster.dir, "")
	require.NoError(t, err)
	lifetime, stop := context.WithCancel(context.Background())
	t.Cleanup(stop)
	first, endFirst := context.WithCancel(lifetime)
	_, err = newWire(first, dir, to)
	require.NoError(t, err)
	return dir, func(ctx context.Context) error {
		endFirst()
		pause(ctx, 1500*time.Millisecond)
		return soon(ctx, func(context.Context) error {
			_, err := newWire(lifetime, dir, to)
			return err
		})
	}
}

// restart shuts the primary down in order, and returns when it acknowledges writes again.
func (s *servers) restart(ctx context.Context) error {
	primary := s.leader()
	pid := func() int {
		primary.mu.Lock()
		defer primary.mu.Unlock()
		return primary.pid
	}
	old := pid()
	if old == 0 {
		return errors.New("the server is not running")
	}
	if err := syscall.Kill(old, syscall.SIGINT); err != nil {
		return err
	}
	return soon(ctx, func(ctx context.Context) error {
		if pid() == old {
			return errors.New("the server has not shut down")
		}
		return s.engine.inStep(ctx, primary.dir)
	})
}

// lackReplicas makes Redis reject writes with NOREPLICAS for half a second.
func (s *servers) lackReplicas(ctx context.Context) error {
	_, setErr := askRedis(ctx, s.leader().dir, "CONFIG", "SET", "min-replicas-to-write", "2")
	pause(ctx, 500*time.Millisecond)
	_, resetErr := askRedis(ctx, s.leader().dir, "CONFIG", "SET", "min-replicas-to-write", "0")
	return errors.Join(setErr, resetErr)
}
