package idempg_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record compiles this file against each release, without the other tests.

func upgradePool(t *testing.T, address string) *pgxpool.Pool {
	pool, err := pgxpool.New(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func upgradeGuard(t *testing.T, address string) *idem.Guard {
	pool := upgradePool(t, address)
	require.NoError(t, idempg.Migrate(t.Context(), pool, ""))
	store, err := idempg.Open(t.Context(), pool, idempg.Config{Timeout: time.Minute})
	require.NoError(t, err)
	g, err := idem.Start(store, stored.Options()...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

func upgradeConnect(address string) stored.Connect {
	return func(t *testing.T, sessionTimeout time.Duration) stored.Server {
		pool, err := pgxpool.New(context.Background(), address)
		require.NoError(t, err)
		store, err := idempg.Open(t.Context(), pool, idempg.Config{Timeout: time.Minute, SessionTimeout: sessionTimeout})
		require.NoError(t, err)
		return store
	}
}

func upgradeCases(address string) stored.Cases {
	return stored.Join(stored.Records(), stored.Sessions(upgradeConnect(address)), stored.Cases{
		"transaction": func(r *stored.Run) {
			res, err := idempg.DoTx(r.Context(), r.Guard, r.Key, 1, func(context.Context, pgx.Tx) (string, error) { return r.Effect(), nil })
			r.Observe(res.Value, err)
		},
		"inbox": func(r *stored.Run) {
			in, err := idempg.NewInbox(r.Guard.Store().(*idempg.Store), "billing", 72*time.Hour)
			require.NoError(r, err)
			r.Observe(in.Handle(r.Context(), "m-1", func(context.Context, pgx.Tx) error { return nil }))
		},
		"outbox": func(r *stored.Run) {
			box, err := idempg.NewOutbox(r.Guard.Store().(*idempg.Store))
			require.NoError(r, err)
			require.NoError(r, pgx.BeginFunc(r.Context(), upgradePool(r.T, address), func(tx pgx.Tx) error {
				return box.Append(r.Context(), tx, stored.Event(r.Effect()))
			}))
			r.ObserveEvents(box.List(r.Context(), 0, 10))
		},
	})
}
