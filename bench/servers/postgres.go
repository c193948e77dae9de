package main

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
)

// postgresConns is how many connections a way may have; further callers wait in its pool. With 90 none was faster.
const postgresConns = 32

func postgresWays() []way {
	return []way{
		{"idempg", "*interrupted* within 10 s, the policy decides", idemPostgres},
		{"handwritten pgx", "the key stays taken", pgxByHand},
		{"DBOS", "runs again when its process is back", dbosWorkflow},
	}
}

func newPool(ctx context.Context, s *site) (*pgxpool.Pool, error) {
	pool, err := pgxpool.New(ctx, dbserver.PostgresAddress(s.dir)+" pool_max_conns="+strconv.Itoa(postgresConns))
	if err == nil {
		s.atEnd(pool.Close)
	}
	return pool, err
}

func idemPostgres(ctx context.Context, s *site) (do, error) {
	pool, err := newPool(ctx, s)
	if err != nil {
		return nil, err
	}
	if err := idempg.Migrate(ctx, pool, ""); err != nil {
		return nil, err
	}
	store, err := idempg.Open(ctx, pool, idempg.Config{})
	if err != nil {
		return nil, err
	}
	s.atEnd(func() { _ = store.Close() })
	return guarded(s, store)
}

// claimOrRead takes one round trip, and its LIMIT spares a new key the second lookup. It returns
// no row if another caller claims the key during the statement.
const claimOrRead = `WITH claim AS (INSERT INTO results (key) VALUES ($1) ON CONFLICT DO NOTHING RETURNING result)
	SELECT true, result FROM claim UNION ALL SELECT false, result FROM results WHERE key = $1 LIMIT 1`

func pgxByHand(ctx context.Context, s *site) (do, error) {
	pool, err := newPool(ctx, s)
	if err != nil {
		return nil, err
	}
	if _, err := pool.Exec(ctx, "CREATE TABLE results (key text PRIMARY KEY, result bytea)"); err != nil {
		return nil, err
	}
	return func(ctx context.Context, key string) (result []byte, err error) {
		var isNew bool
		err = pool.QueryRow(ctx, claimOrRead, key).Scan(&isNew, &result)
		switch {
		case err != nil && !errors.Is(err, pgx.ErrNoRows):
			return nil, err
		case result != nil:
			return result, nil
		case !isNew:
			return nil, idem.ErrInProgress
		}
		result = s.work()
		_, err = pool.Exec(ctx, "UPDATE results SET result = $2 WHERE key = $1", key, result)
		return result, err
	}, nil
}

func dbosWorkflow(ctx context.Context, s *site) (do, error) {
	pool, err := newPool(ctx, s)
	if err != nil {
		return nil, err
	}
	runtime, err := dbos.NewContext(ctx, dbos.Config{AppName: "bench", SystemDBPool: pool, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	work := func(dbos.Context, string) (string, error) { return string(s.work()), nil }
	dbos.RegisterWorkflow(runtime, work)
	if err := dbos.Launch(runtime); err != nil {
		return nil, err
	}
	s.atEnd(func() { _ = dbos.Shutdown(runtime, 10*time.Second) })
	return func(_ context.Context, key string) ([]byte, error) {
		handle, err := dbos.RunWorkflow(runtime, work, "", dbos.WithWorkflowID(key))
		if err != nil {
			return nil, err
		}
		result, err := handle.GetResult()
		return []byte(result), err
	}, nil
}
