package faults

import (
	"context"
	"net"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// postgres is a server on which each row of the table charges is an effect.
type postgres struct {
	socket net.Addr
	direct *pgxpool.Pool // bypasses the relay
}

func newPostgres(t *testing.T) postgres {
	dbserver.NeedPostgres(t)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitPostgres(dir, ""))
	dbserver.Postgres(dir, "fsync=off").Run(t)
	direct, err := pgxpool.New(t.Context(), dbserver.PostgresAddress(dir))
	require.NoError(t, err)
	t.Cleanup(direct.Close)
	_, err = direct.Exec(t.Context(), "CREATE TABLE charges (test text)")
	require.NoError(t, err)
	return postgres{&net.UnixAddr{Net: "unix", Name: filepath.Join(dir, dbserver.PostgresSocketName)}, direct}
}

func (p postgres) start(t *testing.T, s *site) func() outcome {
	s.effects = func() (rows int) {
		assert.NoError(t, p.direct.QueryRow(context.Background(), "SELECT count(*) FROM charges WHERE test = $1", t.Name()).Scan(&rows))
		return rows
	}
	s.relayTo(p.socket)
	config, err := pgx.ParseConfig("postgres://idem@" + s.front.address + "/postgres?sslmode=disable")
	require.NoError(t, err)
	config.DialFunc = s.dial

	return guarded(t, s, func(ctx context.Context) error {
		conn, err := pgx.ConnectConfig(ctx, config)
		if err != nil {
			return idem.Retryable(err)
		}
		defer func() { _ = conn.Close(ctx) }()
		conn.PgConn().Frontend().SetMaxBodyLen(1 << 20) // a garbled answer announces gigabytes
		_, err = conn.Exec(ctx, "INSERT INTO charges VALUES ($1)", t.Name())
		return idem.Unknown(err)
	})
}
