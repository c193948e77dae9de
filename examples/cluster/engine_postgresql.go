package main

import (
	"context"
	"errors"
	"os/exec"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
)

func openPostgres(ctx context.Context, dir string, secret []byte) (idem.Store, error) {
	pool, err := pgxpool.New(ctx, dbserver.PostgresAddress(dir)+" pool_max_conns=8")
	if err != nil {
		return nil, err
	}
	if err := idempg.Migrate(ctx, pool, ""); err != nil {
		return nil, err
	}
	return idempg.Open(ctx, pool, idempg.Config{Timeout: storeTimeout, SessionTimeout: lease, Secret: secret})
}

// postgres acknowledges what the server that follows has on its disk, too.
func postgres(dir string) *exec.Cmd {
	return dbserver.Postgres(dir, "shared_buffers=16MB", "synchronous_standby_names=standby", "wal_retrieve_retry_interval=100ms").Command()
}

func preparePostgres(dir string) error { return dbserver.InitPostgres(dir, "") }

func followPostgres(_ context.Context, dir, leader string) error {
	return dbserver.InitStandby(dir, leader)
}

func postgresInStep(ctx context.Context, leader string) error {
	var follows bool
	err := askPostgres(ctx, leader, "SELECT EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'sync' AND flush_lsn >= pg_current_wal_flush_lsn())", &follows)
	if err == nil && !follows {
		err = errors.New("no server follows, or not yet")
	}
	return err
}

func promotePostgres(ctx context.Context, dir string) error {
	var leads bool
	err := askPostgres(ctx, dir, "SELECT NOT pg_is_in_recovery() OR pg_promote()", &leads)
	if err == nil && !leads {
		err = errors.New("it still follows")
	}
	return err
}

func askPostgres(ctx context.Context, dir, sql string, answer *bool) error {
	conn, err := pgx.Connect(ctx, dbserver.PostgresAddress(dir))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return conn.QueryRow(ctx, sql).Scan(answer)
}
