package idempg_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
)

// TestCloseEndsSession uses a new schema, in which a session that has merely expired would still count.
func TestCloseEndsSession(t *testing.T) {
	pool := sharedPool(t)
	config := idempg.Config{Schema: newSchema(t, pool), SessionTimeout: time.Hour, Timeout: patient}
	holder, other := open(t, pool, config), open(t, pool, config)
	owner := holder.Owner()
	require.True(t, other.Alive(owner))
	require.NoError(t, holder.Close())
	require.Eventually(t, func() bool { return !other.Alive(owner) }, time.Minute, time.Millisecond)
}

func TestExpiredSessionStaysDead(t *testing.T) {
	pool := sharedPool(t)
	config := idempg.Config{Schema: newSchema(t, pool), SessionTimeout: brief, Timeout: patient}
	holder := open(t, pool, config)
	owner := holder.Owner()
	settings := pgx.Identifier{config.Schema, "settings"}.Sanitize()
	_, err := pool.Exec(t.Context(), "UPDATE "+settings+" SET value = timestamptz_send(now()) WHERE name = $1", "session "+owner)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		var left int
		err := pool.QueryRow(t.Context(), "SELECT count(*) FROM "+settings+" WHERE name = $1", "session "+owner).Scan(&left)
		return err == nil && left == 0
	}, time.Minute, 10*time.Millisecond, "the next session removes the row")
	require.Error(t, holder.OwnerContext(owner).Err())
	require.Equal(t, holder.Secret(), open(t, pool, config).Secret(), "other settings stay")
}

func TestOnlyLeasesCount(t *testing.T) {
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	leases := open(t, pool, idempg.Config{Schema: schema, SessionTimeout: -1, Timeout: patient})
	sessions := open(t, pool, idempg.Config{Schema: schema, Timeout: patient})
	settled(t, pool, schema)
	require.Regexp(t, "^pg-lease:", leases.Owner())
	require.False(t, sessions.Alive("pg:01:10s"))
	require.True(t, leases.Alive("pg:01:10s"))
	require.True(t, sessions.Alive("pg:0000000000000001"), "earlier releases have no heartbeat")

	_, err := idempg.Open(t.Context(), pool, idempg.Config{Schema: schema, SessionTimeout: time.Millisecond})
	require.ErrorContains(t, err, "at least 1s")
}
