package idempg_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// poolWith returns a pool on the shared server with settings of its own.
func poolWith(t *testing.T, settings string) *pgxpool.Pool {
	t.Helper()
	sharedPool(t)
	pool, err := shared.server.connect(settings)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func finished(s *idempg.Store, id string) idem.Record {
	now := s.Now()
	return idem.Record{
		Key: idem.Key{Scope: "limits", ID: id}, State: idem.Completed, Kind: "test", Attempt: 1,
		CreatedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	}
}

// TestLimits: where a setting of the server has ended a statement, the error names it, and nothing was written.
func TestLimits(t *testing.T) {
	for name, c := range map[string]struct{ settings, says string }{
		"statement_timeout": {"SET statement_timeout = 100", "statement_timeout expired"},
		"lock_timeout":      {"SET lock_timeout = 100", "lock_timeout expired"},
	} {
		t.Run(name, func(t *testing.T) {
			direct := sharedPool(t)
			schema := newSchema(t, direct)
			pool := poolWith(t, "pool_max_conns=1")
			store, other := open(t, pool, idempg.Config{Schema: schema}), open(t, direct, idempg.Config{Schema: schema})
			rec, err := store.Create(t.Context(), finished(store, name))
			require.NoError(t, err)
			held, err := direct.Begin(t.Context())
			require.NoError(t, err)
			defer held.Rollback(context.Background()) //nolint:errcheck // it only reads
			_, err = held.Exec(t.Context(), "SELECT FROM "+pgx.Identifier{schema, "records"}.Sanitize()+" FOR UPDATE")
			require.NoError(t, err)
			_, err = pool.Exec(t.Context(), c.settings) // not before: other statements may take as long on a busy machine
			require.NoError(t, err)
			_, err = store.Swap(t.Context(), rec.Version, rec)
			require.ErrorContains(t, err, c.says)
			current, err := other.Get(t.Context(), rec.Key)
			require.NoError(t, err)
			require.Equal(t, rec.Version, current.Version)
		})
	}
}

func TestReadOnlyServer(t *testing.T) {
	direct := sharedPool(t)
	schema := newSchema(t, direct)
	open(t, direct, idempg.Config{Schema: schema})
	store := open(t, poolWith(t, "default_transaction_read_only=on"), idempg.Config{Schema: schema})
	_, err := store.Create(t.Context(), finished(store, "a"))
	require.ErrorIs(t, err, idem.ErrReadOnly)
}

func TestSynchronousCommitOff(t *testing.T) {
	schema := newSchema(t, sharedPool(t))
	_, err := idempg.Open(t.Context(), poolWith(t, "synchronous_commit=off"), idempg.Config{Schema: schema})
	require.ErrorContains(t, err, "synchronous_commit is off")
}

// TestNoConnectionLeft: the store waits for one of the pool's, and has written nothing.
func TestNoConnectionLeft(t *testing.T) {
	direct := sharedPool(t)
	schema := newSchema(t, direct)
	pool := poolWith(t, "pool_max_conns=1")
	store := openImpatient(t, pool, idempg.Config{Schema: schema, Timeout: 300 * time.Millisecond})
	patient := open(t, pool, idempg.Config{Schema: schema})
	conn, err := pool.Acquire(t.Context())
	require.NoError(t, err)
	_, err = store.Create(t.Context(), finished(store, "a"))
	require.ErrorIs(t, err, idem.ErrUnavailable)
	conn.Release()
	_, err = patient.Create(t.Context(), finished(store, "a"))
	require.NoError(t, err)
}

// TestTooManyConnections: others have taken all that the server gives. The error says which setting to raise, and nothing was written.
func TestTooManyConnections(t *testing.T) {
	direct := sharedPool(t)
	schema := newSchema(t, direct)
	pool := asService(t, shared.server, "CONNECTION LIMIT 3")
	store := openImpatient(t, pool, idempg.Config{Schema: schema, Timeout: 300 * time.Millisecond}) // its session is the first connection
	pool.Reset()
	var others []*pgx.Conn
	require.Eventually(t, func() bool {
		conn, err := pgx.ConnectConfig(t.Context(), pool.Config().ConnConfig)
		if err == nil {
			others = append(others, conn)
		}
		return len(others) == 2
	}, time.Minute, 10*time.Millisecond)
	require.Eventually(t, func() bool { // the server may need longer than the store's timeout to refuse a connection
		_, err := store.Create(t.Context(), finished(store, "a"))
		require.ErrorIs(t, err, idem.ErrUnavailable)
		return strings.Contains(err.Error(), "raise max_connections")
	}, time.Minute, time.Millisecond)
	for _, conn := range others {
		require.NoError(t, conn.Close(t.Context()))
	}
	require.Eventually(t, func() bool {
		_, err := store.Create(t.Context(), finished(store, "a"))
		return err == nil
	}, time.Minute, 10*time.Millisecond)
}

// TestSerializableByDefault: the server's default isolation may be any. What it cannot serialize is sent again.
func TestSerializableByDefault(t *testing.T) {
	schema := newSchema(t, sharedPool(t))
	store := open(t, poolWith(t, "default_transaction_isolation=serializable"), idempg.Config{Schema: schema, Timeout: patient})
	var running sync.WaitGroup
	for i := range 200 {
		running.Go(func() {
			key := idem.Key{Scope: "limits", ID: fmt.Sprint(i % 10)}
			for {
				rec, err := store.Get(context.Background(), key)
				if err != nil {
					rec, err = store.Create(context.Background(), finished(store, key.ID))
				}
				if err == nil {
					_, err = store.Swap(context.Background(), rec.Version, rec)
				}
				if err == nil {
					return
				}
				if !strings.Contains(err.Error(), idem.ErrConflict.Error()) {
					t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
}

// TestSessionLost: the connection that carries signals and stands for the process breaks. Attempts go on under their
// owner, and who waits is woken.
func TestSessionLost(t *testing.T) {
	pool := sharedPool(t)
	schema := newSchema(t, pool)
	session := poolWith(t, "application_name="+t.Name()).Config().ConnConfig
	store, other := open(t, pool, idempg.Config{Schema: schema, Session: session}), open(t, pool, idempg.Config{Schema: schema})
	settled(t, pool, schema)
	owner := store.Owner()
	alive := store.OwnerContext(owner)
	for range 3 {
		changed, stop := store.Watch(order)
		require.Eventually(t, func() bool {
			ended, err := pool.Exec(t.Context(), "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = $1", t.Name())
			return err == nil && ended.RowsAffected() > 0
		}, time.Minute, 10*time.Millisecond)
		select {
		case <-changed:
		case <-time.After(time.Minute):
			t.Fatal("nobody was woken")
		}
		stop()
		require.True(t, other.Alive(owner))
	}
	require.Eventually(t, func() bool { return store.Owner() == owner }, time.Minute, time.Millisecond)
	require.NoError(t, alive.Err())
	require.NoError(t, store.Close())
	require.Error(t, alive.Err())
	require.Eventually(t, func() bool {
		settled(t, pool, schema)
		return !other.Alive(owner)
	}, time.Minute, 10*time.Millisecond)
}

// TestSessionSilent: the connection of the session is there and carries nothing any more. Who waits finds out by himself,
// and before the server takes the process for dead its attempts are told.
func TestSessionSilent(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes 7 seconds")
	}
	direct := sharedPool(t)
	p, throughProxy := newProxy(t, shared.server)
	schema := newSchema(t, direct)
	deaf := open(t, direct, idempg.Config{Schema: schema, Session: throughProxy.Config().ConnConfig})
	other := guardOn(t, open(t, direct, idempg.Config{Schema: schema}))
	owner := deaf.Owner()
	require.True(t, strings.HasPrefix(owner, "pg:"))
	p.lose(t)
	began := time.Now()

	running := make(chan struct{})
	go func() {
		_, _ = idem.Do(context.Background(), other, order, nil, func(context.Context, *idem.Attempt) (string, error) {
			close(running)
			time.Sleep(100 * time.Millisecond)
			return "done", nil
		})
	}()
	<-running
	res, err := idem.Do(t.Context(), guardOn(t, deaf), order, nil, func(context.Context, *idem.Attempt) (string, error) { return "", nil },
		idem.WithWait(idem.UntilDeadline))
	require.NoError(t, err)
	require.Equal(t, "done", res.Value)
	require.Less(t, time.Since(began), 10*time.Second, "waiting callers poll")

	select {
	case <-deaf.OwnerContext(owner).Done():
		require.Less(t, time.Since(began), 20*time.Second, "when the server gives up")
	case <-time.After(time.Minute):
		t.Fatal("the attempts were not told")
	}
	require.NotEqual(t, owner, deaf.Owner())
}

// TestPooler: between the pool and the server is a pgbouncer that gives a connection away after each transaction.
func TestPooler(t *testing.T) {
	needs.Time(t)
	direct := sharedPool(t)
	dir := startPooler(t)
	pool, err := connectTo(dir, "default_query_exec_mode=exec")
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	var log bytes.Buffer
	schema := newSchema(t, direct)
	store := open(t, pool, idempg.Config{Schema: schema, Logger: slog.NewTextHandler(&log, nil)})
	require.Contains(t, log.String(), "a pooler is between")
	require.NotContains(t, log.String(), "WARN")
	session := open(t, pool, idempg.Config{Schema: schema, Session: direct.Config().ConnConfig})
	require.True(t, strings.HasPrefix(session.Owner(), "pg:"))
	settled(t, direct, schema)
	for _, c := range []idempg.Config{{}, {SessionTimeout: -1}, {Session: pool.Config().ConnConfig}} {
		c.Schema = schema
		leased := open(t, pool, c)
		require.True(t, strings.HasPrefix(leased.Owner(), "pg-lease:"))
		require.Equal(t, session.Warnings(t.Context()), leased.Warnings(t.Context()))
	}
	for _, database := range []string{"postgres", "sessions"} {
		own, err := connectTo(dir, "default_query_exec_mode=exec dbname="+database)
		require.NoError(t, err)
		t.Cleanup(own.Close)
		pooled := open(t, own, idempg.Config{Schema: schema, SessionTimeout: time.Minute})
		require.Equal(t, database, resultOf(t, guardOn(t, pooled), database))
		purge(t, session)
		require.Equal(t, "again", resultOf(t, guardOn(t, pooled), "again"), "nothing is cached")
		purge(t, session)
		var channels int
		require.NoError(t, own.QueryRow(t.Context(), "SELECT count(*) FROM pg_listening_channels()").Scan(&channels))
		require.Zero(t, channels)
		owner := pooled.Owner()
		require.True(t, open(t, pool, idempg.Config{Schema: schema}).Alive(owner), "heartbeats pass the pooler")
		require.NoError(t, pooled.Close())
		require.False(t, store.Alive(owner), "its end is known without a lease, also to a process without a session")
	}

	preparing, err := connectTo(dir, "dbname=single")
	require.NoError(t, err)
	t.Cleanup(preparing.Close)
	require.NoError(t, idempg.Migrate(t.Context(), preparing, schema))
	preparing.Reset() // the server's connection keeps the prepared statements
	require.ErrorContains(t, idempg.Migrate(t.Context(), preparing, schema), "default_query_exec_mode=exec")
	preparing.Reset()
	_, err = idempg.Open(t.Context(), preparing, idempg.Config{Schema: schema})
	require.ErrorContains(t, err, "default_query_exec_mode=exec")

	g := guardOn(t, session)
	require.Equal(t, "first", resultOf(t, g, "first"))
	purge(t, store)
	require.Eventually(t, func() bool { return resultOf(t, g, "second") == "second" }, time.Minute, time.Millisecond, "it is told through the pool")
	idemtest.Exercise(t, func(t *testing.T) idem.Store {
		return open(t, pool, idempg.Config{Schema: newSchema(t, pool), Timeout: patient})
	})
}
