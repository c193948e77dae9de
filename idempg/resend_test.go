package idempg_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/forwarder"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// A pool can reach a promoted server before the store has chosen it. The choice then cuts off a claim that the new primary is still
// committing. Here both hosts lead to one server, and a trigger delays the commit as a missing standby would.
func TestClaimIsStillCommittingOnTheNewHost(t *testing.T) {
	for name, opts := range map[string][]idem.CallOption{"new key": nil, "takeover": {idem.WithForce()}} {
		t.Run(name, func(t *testing.T) {
			ctx, s, firstHost := t.Context(), ownServer(t), needs.SocketDir(t)
			socket := filepath.Join(firstHost, dbserver.PostgresSocketName)
			link := forwarder.Start(t, socket, filepath.Join(s.Dir, dbserver.PostgresSocketName), 0)
			direct, err := s.connect("")
			require.NoError(t, err)
			t.Cleanup(direct.Close)
			require.NoError(t, idempg.Migrate(ctx, direct, ""))
			pool, err := connectTo(firstHost+","+s.Dir, "")
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			g := guardOn(t, open(t, pool, idempg.Config{Timeout: patient, SessionTimeout: time.Minute}))
			runs := 0
			do := func() error {
				_, err := idem.Do(ctx, g, idem.Key{Scope: "job", ID: "1"}, nil,
					func(context.Context, *idem.Attempt) (int, error) { runs++; return runs, nil }, opts...)
				return err
			}
			if opts != nil {
				require.NoError(t, do())
				runs = 0
			}

			_, err = direct.Exec(ctx, `
				CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
				CREATE TRIGGER delay AFTER INSERT OR UPDATE ON idem.records FOR EACH ROW EXECUTE FUNCTION delay()`)
			require.NoError(t, err)
			delay, err := direct.Begin(ctx)
			require.NoError(t, err)
			defer func() { _ = delay.Rollback(ctx) }() // after a failure
			_, err = delay.Exec(ctx, "SELECT pg_advisory_xact_lock(1)")
			require.NoError(t, err)
			awaitWaiting := func(want int) {
				require.Eventually(t, func() bool {
					var waiting int
					err := direct.QueryRow(ctx, "SELECT count(*) FROM pg_locks WHERE NOT granted").Scan(&waiting)
					return err == nil && waiting == want
				}, time.Minute, 10*time.Millisecond)
			}

			done := make(chan error, 1)
			go func() { done <- do() }()
			awaitWaiting(1)
			require.NoError(t, os.Remove(socket))
			link.Reset()
			awaitWaiting(2)
			require.NoError(t, delay.Commit(ctx))
			require.NoError(t, <-done)
			require.Equal(t, 1, runs)
		})
	}
}
