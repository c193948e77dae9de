package idempg_test

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
)

// TestMigrateSerializable starts every migration before the first can commit.
func TestMigrateSerializable(t *testing.T) {
	const processes = 3
	pool, schema := poolWith(t, "default_transaction_isolation=serializable pool_max_conns=4"), rand.Text()
	gate, err := sharedPool(t).Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = gate.Rollback(context.Background()) }()
	_, err = gate.Exec(t.Context(), "SELECT pg_advisory_xact_lock(7234017283807667301)")
	require.NoError(t, err)
	results := make(chan error, processes)
	for range processes {
		go func() { results <- idempg.Migrate(t.Context(), pool, schema) }()
	}
	require.Eventually(t, func() bool {
		var waiting int
		return gate.QueryRow(t.Context(), "SELECT count(*) FROM pg_locks WHERE NOT granted").Scan(&waiting) == nil && waiting >= processes
	}, time.Minute, time.Millisecond)
	require.NoError(t, gate.Commit(t.Context()))
	for range processes {
		require.NoError(t, <-results)
	}
}

// TestMigrateAsSchemaOwner uses a role that has no other privilege.
func TestMigrateAsSchemaOwner(t *testing.T) {
	name := "owner_" + strings.ToLower(rand.Text())
	pool := poolWith(t, "user="+name)
	shared.server.run(t, "CREATE ROLE "+name+" LOGIN", "CREATE SCHEMA AUTHORIZATION "+name)
	require.NoError(t, idempg.Migrate(t.Context(), pool, name))
	store := open(t, pool, idempg.Config{Schema: name})
	require.Equal(t, "first", resultOf(t, guardOn(t, store), "first"))
	require.Eventually(t, func() bool {
		settled(t, pool, name)
		return !store.Alive("pg:0000000000000001:10s")
	}, time.Minute, 10*time.Millisecond, "the role can detect dead owners")
}

func TestPoolWithOnNotification(t *testing.T) {
	config := sharedPool(t).Config()
	config.ConnConfig.OnNotification = func(_ *pgconn.PgConn, n *pgconn.Notification) {
		t.Errorf("the application was notified on %s", n.Channel)
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	for _, c := range []idempg.Config{{}, {Session: config.ConnConfig}} {
		c.Schema, c.MaxAge = newSchema(t, pool), time.Hour
		g := guardOn(t, open(t, pool, c))
		require.Equal(t, "first", resultOf(t, g, "first"))
		purge(t, open(t, pool, c))
		require.Eventually(t, func() bool { return resultOf(t, g, "second") == "second" }, time.Minute, time.Millisecond)
	}
	require.NotNil(t, config.ConnConfig.OnNotification)
}
