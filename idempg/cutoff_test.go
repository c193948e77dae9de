package idempg_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// brief is a session timeout that leaves a loaded machine over a second between the holder and its successor.
const brief = 4 * time.Second

// outage is a holder whose session cannot reconnect, and another process that can.
type outage struct {
	server  *server
	pool    *pgxpool.Pool
	schema  string
	holder  *idempg.Store
	other   *idempg.Store
	session *pgconn.PgConn
	owner   string
}

func newOutage(t *testing.T, s *server, pool *pgxpool.Pool) *outage {
	t.Helper()
	o := &outage{server: s, pool: pool, schema: newSchema(t, pool)}
	var refuse atomic.Bool
	session := pool.Config().ConnConfig
	session.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if refuse.Load() {
			return nil, syscall.ECONNREFUSED
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	session.AfterConnect = func(_ context.Context, conn *pgconn.PgConn) error {
		o.session = conn
		refuse.Store(true)
		return nil
	}
	o.holder = open(t, pool, idempg.Config{Schema: o.schema, Session: session, Timeout: patient, SessionTimeout: brief})
	o.other = open(t, pool, idempg.Config{Schema: o.schema, Timeout: patient})
	o.owner = o.holder.Owner()
	settled(t, pool, o.schema)
	return o
}

// check injects the fault, and requires that the holder gives up before it is found dead.
func (o *outage) check(t *testing.T, fault func(*testing.T, *outage)) {
	t.Helper()
	alive := o.holder.OwnerContext(o.owner)
	fault(t, o)
	require.Eventually(t, func() bool { return !o.other.Alive(o.owner) }, time.Minute, time.Millisecond)
	require.Error(t, alive.Err(), "two owners")
}

func (o *outage) cut(t *testing.T) {
	t.Helper()
	require.NoError(t, o.session.Conn().Close())
}

func restartWith(signal syscall.Signal) func(*testing.T, *outage) {
	return func(t *testing.T, o *outage) {
		require.NoError(t, o.server.End(signal))
		require.NoError(t, o.server.Start())
	}
}

// TestHolderLearnsFirst ends a session in each way. Nobody may take the holder for dead before it has been told.
func TestHolderLearnsFirst(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := ownServer(t)
	for name, fault := range map[string]func(*testing.T, *outage){
		"forwarder down":     func(t *testing.T, o *outage) { o.cut(t) },
		"fast shutdown":      restartWith(syscall.SIGINT),
		"immediate shutdown": restartWith(syscall.SIGQUIT),
		"postmaster killed":  func(t *testing.T, _ *outage) { s.restart(t) },
		"backend crash": func(t *testing.T, o *outage) {
			require.NoError(t, syscall.Kill(int(o.session.PID()), syscall.SIGKILL))
		},
		"session terminated": func(t *testing.T, o *outage) {
			_, err := o.pool.Exec(t.Context(), "SELECT pg_terminate_backend($1, 60000)", int(o.session.PID()))
			require.NoError(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			pool, err := s.connect("")
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			newOutage(t, s, pool).check(t, fault)
		})
	}
}

// TestHolderLearnsFirstOfPromotion promotes a standby that lacks the holder's session.
func TestHolderLearnsFirstOfPromotion(t *testing.T) {
	t.Parallel()
	primary, standby, pool := startPair(t)
	o := newOutage(t, primary, pool)
	require.Eventually(t, follower(t, pool, "replay_lsn >= pg_current_wal_lsn()"), time.Minute, 10*time.Millisecond)
	o.check(t, func(t *testing.T, o *outage) {
		primary.crash(t)
		standby.run(t, "SELECT pg_promote()", "DELETE FROM "+pgx.Identifier{o.schema, "settings"}.Sanitize()+" WHERE name = 'session "+o.owner+"'")
	})
}

// TestHolderOnReplacedPrimary promotes the synchronous standby while the old primary still serves the holder.
func TestHolderOnReplacedPrimary(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	primary, standby, pool := startPair(t)
	primary.run(t, "ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()")
	require.Eventually(t, follower(t, pool, "sync_state = 'sync'"), time.Minute, 10*time.Millisecond)
	config := idempg.Config{Schema: newSchema(t, pool), SessionTimeout: brief}
	on := func(s *server) *idempg.Store {
		pool, err := s.connect("")
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return openImpatient(t, pool, config)
	}
	holder := on(primary)
	owner := holder.Owner()
	alive := holder.OwnerContext(owner)
	standby.run(t, "SELECT pg_promote()")
	other := on(standby)
	require.Eventually(t, func() bool { return !other.Alive(owner) }, time.Minute, time.Millisecond)
	require.Error(t, alive.Err(), "two owners")
}

// TestResultOutlivesRestart finishes a function when every connection of the pool is dead.
func TestResultOutlivesRestart(t *testing.T) {
	t.Parallel()
	s := ownServer(t)
	pool, err := s.connect("pool_min_conns=4")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	g := guardOn(t, open(t, pool, idempg.Config{Schema: newSchema(t, pool), Timeout: patient, CacheBytes: -1}))
	_, err = idem.Do(t.Context(), g, order, nil, func(context.Context, *idem.Attempt) (string, error) {
		restartWith(syscall.SIGINT)(t, &outage{server: s})
		return "first", nil
	})
	require.NoError(t, err)
	require.Equal(t, "first", resultOf(t, g, "second"))
}
