package idempg_test

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// replicate returns when the standby has everything that the primary has written.
func replicate(t *testing.T, primary *server) {
	t.Helper()
	direct, err := primary.connect("")
	require.NoError(t, err)
	defer direct.Close()
	var position string
	require.NoError(t, direct.QueryRow(t.Context(), "SELECT pg_current_wal_flush_lsn()::text").Scan(&position))
	require.Eventually(t, follower(t, direct, "replay_lsn >= '"+position+"'"), time.Minute, 10*time.Millisecond)
}

// awaitWriteOn returns when a write of the store has arrived on the server.
func awaitWriteOn(t *testing.T, store *idempg.Store, s *server) {
	t.Helper()
	direct, err := s.connect("")
	require.NoError(t, err)
	defer direct.Close()
	witness := openImpatient(t, direct, idempg.Config{Schema: store.Schema()})
	defer func() { require.NoError(t, witness.Close()) }()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		rec, err := store.Create(t.Context(), finished(store, strconv.FormatInt(time.Now().UnixNano(), 10)))
		if err == nil {
			if _, err = witness.Get(t.Context(), rec.Key); err == nil {
				return
			}
		}
		require.True(t, time.Now().Before(deadline), "no write reaches the new primary: %v", err)
	}
}

// TestOldPrimary checks that running and new processes use a promoted standby, in whatever state the old primary is.
func TestOldPrimary(t *testing.T) {
	type deployment struct {
		old     *server
		network *proxy // between the application and old
		dropped atomic.Bool
	}
	for name, leave := range map[string]func(*testing.T, *deployment){
		"silent": func(t *testing.T, d *deployment) {
			d.dropped.Store(true)
			d.network.lose(t)
		},
		"refusing": func(t *testing.T, d *deployment) { d.old.crash(t) },
		"stalled": func(t *testing.T, d *deployment) {
			d.old.signal(t, syscall.SIGSTOP)
			t.Cleanup(func() { d.old.signal(t, syscall.SIGCONT) })
		},
		"read-only": func(t *testing.T, d *deployment) {
			d.old.run(t, "ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()")
		},
		"writable":              func(*testing.T, *deployment) {},
		"writable with Session": func(*testing.T, *deployment) {},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "writable" {
				needs.Time(t)
			}
			d := &deployment{old: ownServer(t)}
			promoted := d.old.standby(t)
			d.network, _ = newProxy(t, d.old)
			newPool := func() *pgxpool.Pool {
				config, err := pgxpool.ParseConfig(dbserver.PostgresAddress(d.network.dir + "," + promoted.Dir))
				require.NoError(t, err)
				config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
					if d.dropped.Load() && strings.HasPrefix(address, d.network.dir) {
						<-ctx.Done()
					}
					return new(net.Dialer).DialContext(ctx, network, address)
				}
				pool, err := pgxpool.NewWithConfig(t.Context(), config)
				require.NoError(t, err)
				t.Cleanup(func() { go pool.Close() }) // it waits for the old primary, which a later clean-up ends
				return pool
			}
			pool := newPool()
			config := idempg.Config{Schema: newSchema(t, pool)}
			if strings.HasSuffix(name, "Session") {
				config.Session = pool.Config().ConnConfig
			}
			store := openImpatient(t, pool, config)
			kept, err := store.Create(t.Context(), finished(store, "kept"))
			require.NoError(t, err)
			g, begun, inFlight := guardOn(t, store), make(chan struct{}), make(chan error, 1)
			go func() {
				_, err := idempg.DoTx(t.Context(), g, order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
					close(begun)
					_, err := tx.Exec(ctx, "SELECT pg_sleep(3600)")
					return 0, err
				})
				inFlight <- err
			}()
			<-begun
			replicate(t, d.old)

			leave(t, d)
			promoted.run(t, "SELECT pg_promote()")
			select {
			case err := <-inFlight:
				require.Error(t, err)
			case <-time.After(time.Minute):
				t.Fatal("a transaction stays with the old primary")
			}
			direct, err := promoted.connect("")
			require.NoError(t, err)
			t.Cleanup(direct.Close)
			require.Eventually(t, func() bool {
				var sessions int
				err := direct.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND query LIKE '%settings%'").Scan(&sessions)
				return err == nil && sessions > 0
			}, time.Minute, 10*time.Millisecond, "the session of an idle store does not follow")
			awaitWriteOn(t, store, promoted)
			found, err := store.Get(t.Context(), kept.Key)
			require.NoError(t, err)
			require.Equal(t, kept, found)
			_, err = idempg.DoTx(t.Context(), guardOn(t, store), order, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
				_, err := tx.Exec(ctx, "CREATE TABLE public.after ()")
				return 1, err
			})
			require.NoError(t, err)
			promoted.run(t, "SELECT FROM public.after")

			started := newPool()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.NoError(t, idempg.Migrate(ctx, started, config.Schema))
			awaitWriteOn(t, openImpatient(t, started, config), promoted)
		})
	}
}

// TestAddressMoves checks a single address, such as a DNS name, whose open connections still lead to the demoted server.
func TestAddressMoves(t *testing.T) {
	needs.Time(t)
	old := ownServer(t)
	promoted := old.standby(t)
	var target atomic.Pointer[server]
	target.Store(old)
	config, err := pgxpool.ParseConfig(dbserver.PostgresAddress(old.Dir))
	require.NoError(t, err)
	config.ConnConfig.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, target.Load().Dir+"/"+dbserver.PostgresSocketName)
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	store := openImpatient(t, pool, idempg.Config{Schema: newSchema(t, pool), Timeout: time.Second})
	replicate(t, old)

	old.run(t, "ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()")
	require.Eventually(t, func() bool {
		_, err = store.Create(t.Context(), finished(store, strconv.FormatInt(time.Now().UnixNano(), 10)))
		return errors.Is(err, idem.ErrReadOnly) && errors.Is(err, idem.ErrUnavailable)
	}, time.Minute, 10*time.Millisecond)
	promoted.run(t, "SELECT pg_promote()")
	target.Store(promoted)
	awaitWriteOn(t, store, promoted)
}

func TestMigrateWithoutServer(t *testing.T) {
	pool, err := connectTo(needs.SocketDir(t)+","+needs.SocketDir(t), "")
	require.NoError(t, err)
	defer pool.Close()
	require.ErrorIs(t, idempg.Migrate(t.Context(), pool, ""), idem.ErrUnavailable)
}

// TestTimelineNeedsNoPrivilege checks that an ordinary role can distinguish a promoted standby from a writable old primary.
func TestTimelineNeedsNoPrivilege(t *testing.T) {
	_, err := sharedPool(t).Exec(t.Context(), `BEGIN; CREATE ROLE ordinary; SET LOCAL ROLE ordinary;
		SELECT system_identifier, pg_walfile_name(pg_current_wal_lsn()) FROM pg_control_system(); ROLLBACK`)
	require.NoError(t, err)
}
