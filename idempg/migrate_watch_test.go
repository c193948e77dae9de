package idempg_test

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"strings"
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

// TestMigrateOnSilentConnection gives Migrate a pool of one connection, and no deadline.
func TestMigrateOnSilentConnection(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for _, fault := range []string{"half open before", "half open during", "slow"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			database := "silent_" + strings.ToLower(rand.Text()) // an advisory lock belongs to a database
			_, err := sharedPool(t).Exec(t.Context(), "CREATE DATABASE "+database)
			require.NoError(t, err)
			direct := poolWith(t, "dbname="+database)
			config, dir := direct.Config(), needs.SocketDir(t)
			const socket = dbserver.PostgresSocketName
			network := forwarder.Start(t, filepath.Join(dir, socket), filepath.Join(shared.server.Dir, socket), time.Millisecond)
			config.ConnConfig.Host, config.ConnConfig.Fallbacks, config.MaxConns = dir, nil, 1
			config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // as in a busy pool
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			require.NoError(t, pool.Ping(t.Context()))

			gate, err := direct.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = gate.Rollback(context.Background()) }()
			_, err = gate.Exec(t.Context(), "SELECT pg_advisory_xact_lock(7234017283807667301)")
			require.NoError(t, err)
			if fault == "half open before" {
				network.HalfOpen()
			}
			result := make(chan error, 1)
			go func() { result <- idempg.Migrate(t.Context(), pool, "") }()
			if fault != "half open before" {
				require.Eventually(t, func() (waiting bool) {
					const query = "SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'"
					return direct.QueryRow(t.Context(), query).Scan(&waiting) == nil && waiting
				}, time.Minute, 10*time.Millisecond)
			}
			want := idem.ErrUnavailable
			switch fault {
			case "half open during":
				network.HalfOpen()
			case "slow":
				want = nil
				time.Sleep(32 * time.Second) // longer than every limit
			}
			require.NoError(t, gate.Commit(t.Context()))
			require.ErrorIs(t, <-result, want)

			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // pgx alone would occupy the pool for 15 seconds
			defer cancel()
			require.NoError(t, idempg.Migrate(ctx, pool, ""))
		})
	}
}
