package idempg_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
)

// pgx panics if the configuration of such a pool is used for another connection.
func TestPoolOfNew2IsRejected(t *testing.T) {
	plain := sharedPool(t)
	schema := newSchema(t, plain)
	pool, err := pgxpool.New2(t.Context(), dbserver.PostgresAddress(shared.server.Dir), pgxpool.Options{})
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	_, err = idempg.Open(t.Context(), pool, idempg.Config{Schema: schema})
	require.ErrorContains(t, err, "use pgxpool.New or")
	require.ErrorContains(t, idempg.Migrate(t.Context(), pool, schema), "use pgxpool.New or")
	_, err = idempg.Open(t.Context(), plain, idempg.Config{Schema: schema, Session: pool.Config().ConnConfig})
	require.ErrorContains(t, err, "use pgx.ParseConfig")
}
