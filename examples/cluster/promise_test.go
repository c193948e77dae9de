package main

import (
	"context"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/promise"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

// connect opens one process's store, with its own connections.
type connect func(t *testing.T) idem.Store

// TestTorturePromise runs the end-to-end checker on the stores that need a server. tests/promise runs it on the others.
func TestTorturePromise(t *testing.T) {
	needs.Time(t)
	for name, start := range map[string]func(*testing.T) (service, reopen connect){
		"postgresql": func(t *testing.T) (connect, connect) {
			open := startPostgres(t)
			return open, open
		},
		"redis": func(t *testing.T) (connect, connect) {
			open := startRedis(t)
			return open, open
		},
		"tiered": func(t *testing.T) (connect, connect) {
			front, back := startRedis(t), startPostgres(t)
			return func(t *testing.T) idem.Store {
				store, err := tiered.New(front(t), back(t), tiered.Config{})
				require.NoError(t, err)
				return store
			}, back
		},
		"migration": func(t *testing.T) (connect, connect) {
			from, to := startPostgres(t), startRedis(t)
			return func(t *testing.T) idem.Store {
				store, err := migrate.Move(t.Context(), from(t), to(t))
				require.NoError(t, err)
				return store
			}, to
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
				service, reopen := start(t)
				system := promise.System{
					Stores: []idem.Store{service(t), service(t), service(t)},
					Reopen: func() idem.Store { return reopen(t) },
					Keys:   200,
					Tick:   promise.RealTime,
				}
				if random.IntN(8) == 0 && os.Getenv("IDEM_TORTURE") != "" {
					system.Keys, system.Tick = 100, promise.Renewing
				}
				promise.Check(t, random, system)
			})
		})
	}
}

func startPostgres(t *testing.T) connect {
	address := dbserver.PostgresAddress(startPair(t, "postgresql").leader().dir)
	return func(t *testing.T) idem.Store {
		config, err := pgxpool.ParseConfig(address + " pool_max_conns=16")
		require.NoError(t, err)
		config.ConnConfig.Tracer = slowReads{}
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		require.NoError(t, idempg.Migrate(t.Context(), pool, ""))
		store, err := idempg.Open(t.Context(), pool, idempg.Config{Secret: secret, Timeout: time.Minute})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, store.Close()) })
		return store
	}
}

// slowReads delays queries, so that other processes change a key between the statements of one store call.
type slowReads struct{}

func (slowReads) TraceQueryStart(ctx context.Context, _ *pgx.Conn, query pgx.TraceQueryStartData) context.Context {
	if strings.HasPrefix(query.SQL, "SELECT") {
		pause(ctx, rand.N(4*promise.RealTime))
	}
	return ctx
}

func (slowReads) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func startRedis(t *testing.T) connect {
	dir := startPair(t, "redis").leader().dir
	return func(t *testing.T) idem.Store {
		client, err := redisClient(dir)
		require.NoError(t, err)
		t.Cleanup(client.Close)
		store, err := idemredis.Open(t.Context(), client, idemredis.Config{
			Secret: secret, Replicas: 1, SessionTimeout: time.Minute, Timeout: time.Minute,
		})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, store.Close()) })
		return store
	}
}
