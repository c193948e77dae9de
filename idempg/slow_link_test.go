package idempg_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// openDistant returns a store whose session, but not its pool, has a round trip of 120 ms.
func openDistant(t *testing.T, schema string) *idempg.Store {
	t.Helper()
	pool, dir := sharedPool(t), needs.SocketDir(t)
	const socket = dbserver.PostgresSocketName
	forwarder.Start(t, filepath.Join(dir, socket), filepath.Join(shared.server.Dir, socket), 120*time.Millisecond)
	session := pool.Config().ConnConfig
	session.Host, session.Fallbacks = dir, nil
	return open(t, pool, idempg.Config{Schema: schema, Session: session, Timeout: patient, MaxAge: time.Hour})
}

func TestPurgeOverSlowLink(t *testing.T) {
	t.Parallel()
	schema := newSchema(t, sharedPool(t))
	g, purging := guardOn(t, openDistant(t, schema)), openDistant(t, schema)
	require.Equal(t, "first", resultOf(t, g, "first"))
	purge(t, purging)
	require.Eventually(t, func() bool { return resultOf(t, g, "second") == "second" }, time.Minute, 10*time.Millisecond)
}

// TestPurgeBeforeClose is a short-lived process such as idemctl purge.
func TestPurgeBeforeClose(t *testing.T) {
	t.Parallel()
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	g, purging := guardOn(t, open(t, pool, idempg.Config{Schema: schema, MaxAge: time.Hour})), openDistant(t, schema)
	require.Equal(t, "first", resultOf(t, g, "first"))
	_, err := purging.Create(t.Context(), finished(purging, "its signal keeps the session busy"))
	require.NoError(t, err)
	purge(t, purging)
	require.NoError(t, purging.Close())
	require.Eventually(t, func() bool { return resultOf(t, g, "second") == "second" }, time.Minute, 10*time.Millisecond)
}

// TestHalfOpenConnectionLeavesPool checks that a call that timed out does not keep the only connection from the next one.
func TestHalfOpenConnectionLeavesPool(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	config, dir := sharedPool(t).Config(), needs.SocketDir(t)
	const socket = dbserver.PostgresSocketName
	network := forwarder.Start(t, filepath.Join(dir, socket), filepath.Join(shared.server.Dir, socket), time.Millisecond)
	direct := config.ConnConfig.Copy()
	config.ConnConfig.Host, config.ConnConfig.Fallbacks, config.MaxConns = dir, nil, 1
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // as in a busy pool
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	store := openImpatient(t, pool, idempg.Config{Schema: newSchema(t, sharedPool(t)), Session: direct, Timeout: 10 * time.Second})

	network.HalfOpen()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err = store.Get(ctx, order)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	_, err = store.Get(t.Context(), order)
	require.ErrorIs(t, err, idem.ErrNotFound)
}
