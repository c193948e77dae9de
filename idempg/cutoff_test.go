package idempg_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
)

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
	o.holder = open(t, pool, idempg.Config{Schema: o.schema, Session: session, Timeout: patient})
	o.other = open(t, pool, idempg.Config{Schema: o.schema, Timeout: patient})
	o.owner = o.holder.Owner()
	settled(t, pool, o.schema)
	return o
}

// check injects the fault. If the server announces it, the holder must also get time to reconnect.
func (o *outage) check(t *testing.T, announced bool, fault func(*testing.T, *outage)) {
	t.Helper()
	alive := o.holder.OwnerContext(o.owner)
	began := time.Now()
	fault(t, o)
	require.Eventually(t, func() bool { return o.holder.Owner() != o.owner }, time.Minute, time.Millisecond)
	_, err := o.other.Get(t.Context(), order)
	require.ErrorIs(t, err, idem.ErrNotFound, "reads get past the pool's dead connections")
	if !announced {
		require.Eventually(t, func() bool { return !o.other.Alive(o.owner) }, time.Minute, time.Millisecond)
		require.Error(t, alive.Err(), "two owners")
		return
	}
	for end := time.Now().Add(600 * time.Millisecond); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		require.True(t, o.other.Alive(o.owner) || alive.Err() != nil, "two owners")
	}
	require.True(t, alive.Err() == nil || time.Since(began) > 3*time.Second, "the holder gave up early: %v", context.Cause(alive))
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
	t.Parallel()
	s := ownServer(t)
	for _, c := range []struct {
		name      string
		announced bool
		fault     func(*testing.T, *outage)
	}{
		{"forwarder down", false, func(t *testing.T, o *outage) { o.cut(t) }},
		{"fast shutdown", true, restartWith(syscall.SIGINT)},
		{"immediate shutdown", true, restartWith(syscall.SIGQUIT)},
		{"postmaster killed", true, func(t *testing.T, _ *outage) { s.restart(t) }},
		{"backend crash", true, func(t *testing.T, o *outage) {
			conn, err := o.pool.Acquire(t.Context())
			require.NoError(t, err)
			defer conn.Release()
			require.NoError(t, syscall.Kill(int(conn.Conn().PgConn().PID()), syscall.SIGKILL))
		}},
		{"session terminated", true, func(t *testing.T, o *outage) {
			_, err := o.pool.Exec(t.Context(), "SELECT pg_terminate_backend($1, 60000)", int(o.session.PID()))
			require.NoError(t, err)
		}},
		{"smart shutdown", false, func(t *testing.T, o *outage) { // last: the server stays down
			require.NoError(t, s.Signal(syscall.SIGTERM))
			o.cut(t)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			pool, err := s.connect("")
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			newOutage(t, s, pool).check(t, c.announced, c.fault)
		})
	}
}

func TestHolderLearnsFirstOfPromotion(t *testing.T) {
	t.Parallel()
	primary, standby, pool := startPair(t)
	o := newOutage(t, primary, pool)
	require.Eventually(t, follower(t, pool, "replay_lsn >= pg_current_wal_lsn()"), time.Minute, 10*time.Millisecond)
	o.check(t, true, func(t *testing.T, _ *outage) {
		primary.crash(t)
		standby.run(t, "SELECT pg_promote()")
	})

	require.NoError(t, o.holder.Close())
	require.Eventually(t, func() bool {
		settled(t, pool, o.schema)
		return !o.other.Alive(o.owner)
	}, time.Minute, 10*time.Millisecond, "dead owners are detected again")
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
