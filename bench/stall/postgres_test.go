package stall

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const roundTrip = 30 * time.Millisecond

// postgres is a private server behind a slow network.
type postgres struct {
	network *forwarder.Forwarder
	address string
}

func startPostgres(b *testing.B) postgres {
	serverDir, clientDir := needs.SocketDir(b), needs.SocketDir(b)
	err := dbserver.InitPostgres(serverDir, "")
	if errors.Is(err, dbserver.ErrNotInstalled) {
		needs.Missing(b, "%v", err)
	}
	require.NoError(b, err)
	dbserver.Postgres(serverDir, "fsync=off").Run(b)

	const socket = dbserver.PostgresSocketName
	return postgres{
		network: forwarder.Start(b, filepath.Join(clientDir, socket), filepath.Join(serverDir, socket), roundTrip),
		address: dbserver.PostgresAddress(clientDir),
	}
}

// newPool returns a pool on a new database.
func (p postgres) newPool(b *testing.B, database string) *pgxpool.Pool {
	conn, err := pgx.Connect(b.Context(), p.address)
	require.NoError(b, err)
	_, err = conn.Exec(b.Context(), "CREATE DATABASE "+database)
	require.NoError(b, errors.Join(err, conn.Close(b.Context())))

	pool, err := pgxpool.New(b.Context(), p.address+" pool_max_conns=4 dbname="+database)
	require.NoError(b, err)
	b.Cleanup(pool.Close)
	return pool
}

func (p postgres) openIdem(b *testing.B, database string) store {
	pool := p.newPool(b, database)
	require.NoError(b, idempg.Migrate(b.Context(), pool, ""))
	records, err := idempg.Open(b.Context(), pool, idempg.Config{})
	require.NoError(b, err)
	guard, err := idem.Start(records)
	require.NoError(b, err)
	return newGuarded(b, guard)
}

func (p postgres) openPlain(b *testing.B, database string) store {
	pool := p.newPool(b, database)
	_, err := pool.Exec(b.Context(), "CREATE TABLE results (key text PRIMARY KEY, result bytea)")
	require.NoError(b, err)
	return plain{pool}
}
