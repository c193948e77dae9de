package idempg_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// standby returns a server that follows s.
func (s *server) standby(t *testing.T) *server {
	t.Helper()
	other, err := newServer(func(dir string) error { return dbserver.InitStandby(dir, s.Dir) })
	require.NoError(t, err)
	t.Cleanup(other.remove)
	return other
}

// startPair starts a server and its standby, and returns a pool on whichever of them takes writes.
func startPair(t *testing.T) (primary, standby *server, pool *pgxpool.Pool) {
	t.Helper()
	primary = ownServer(t)
	standby = primary.standby(t)
	pool, err := pgxpool.New(t.Context(), "host="+primary.Dir+","+standby.Dir+" user=idem dbname=postgres target_session_attrs=read-write pool_max_conns=8")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	// A standby accepts connections before it has connected to the primary and reported its position.
	require.Eventually(t, follower(t, pool, "state = 'streaming' AND flush_lsn IS NOT NULL"), time.Minute, 10*time.Millisecond)
	return primary, standby, pool
}

// follower tells whether the primary has one in this state.
func follower(t *testing.T, pool *pgxpool.Pool, state string) func() bool {
	return func() bool {
		var found bool
		err := pool.QueryRow(t.Context(), "SELECT EXISTS (SELECT FROM pg_stat_replication WHERE "+state+")").Scan(&found)
		return err == nil && found
	}
}

// leave has a standby follow nobody any more.
func (s *server) leave(t *testing.T, primary *pgxpool.Pool) {
	t.Helper()
	s.run(t, "ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()")
	follows := follower(t, primary, "true")
	require.Eventually(t, func() bool { return !follows() }, time.Minute, 10*time.Millisecond)
}

// run runs statements on this server, whoever is the primary.
func (s *server) run(t *testing.T, statements ...string) {
	t.Helper()
	pool, err := s.connect("")
	require.NoError(t, err)
	defer pool.Close()
	for _, sql := range statements {
		_, err = pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
}

// claimOf returns a claim. Noticing a promotion cuts off the writes in flight, even those to the new primary. The store then
// completes a claim by itself, whereas it leaves the retry of a finished record to the guard.
func claimOf(s *idempg.Store, id string) idem.Record {
	rec := finished(s, id)
	rec.State, rec.Owner, rec.LeaseUntil = idem.Processing, s.Owner()+"#"+id, rec.CreatedAt.Add(time.Minute)
	return rec
}

// TestFailover: the primary dies under load and its synchronous standby is promoted. What was acknowledged is there, versions
// go on above it, and functions under way are not disturbed.
func TestFailover(t *testing.T) {
	primary, standby, pool := startPair(t)
	primary.run(t, "ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()")
	require.Eventually(t, follower(t, pool, "sync_state = 'sync'"), time.Minute, 10*time.Millisecond)
	store := open(t, pool, idempg.Config{Schema: newSchema(t, pool)})
	g := guardOn(t, store)

	running, promoted, long := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := idem.Do(context.Background(), g, order, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
			close(running)
			select {
			case <-promoted:
				return 1, nil
			case <-ctx.Done():
				return 0, idem.Unknown(context.Cause(ctx))
			}
		})
		long <- err
	}()
	<-running

	var mu sync.Mutex
	acknowledged := make(map[idem.Key]uint64)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var working sync.WaitGroup
	for w := range 4 {
		working.Go(func() {
			for i := w; ctx.Err() == nil; i += 4 {
				rec, err := store.Create(ctx, finished(store, strconv.Itoa(i)))
				if err == nil {
					mu.Lock()
					acknowledged[rec.Key] = rec.Version
					mu.Unlock()
				}
			}
		})
	}
	time.Sleep(300 * time.Millisecond)
	primary.Kill()
	standby.run(t, "SELECT pg_promote()")
	mu.Lock()
	before := len(acknowledged)
	mu.Unlock()
	require.Eventually(t, func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged) > before+20
	}, time.Minute, 10*time.Millisecond, "work goes on")
	cancel()
	working.Wait()
	close(promoted)
	require.NoError(t, <-long)

	var highest uint64
	for key, version := range acknowledged {
		rec, err := store.Get(t.Context(), key)
		require.NoError(t, err)
		require.Equal(t, version, rec.Version)
		highest = max(highest, version)
	}
	t.Logf("%d records were acknowledged, %d of them before the failover", len(acknowledged), before)
	rec, err := store.Create(t.Context(), claimOf(store, "after"))
	require.NoError(t, err)
	require.Greater(t, rec.Version, highest)
}

// TestFailoverWithLoss: an asynchronous standby is promoted that has not got the last claims. Their keys are new, under higher
// versions than those that were lost, and everything else is there.
func TestFailoverWithLoss(t *testing.T) {
	needs.Time(t)
	primary, standby, pool := startPair(t)
	store := open(t, pool, idempg.Config{Schema: newSchema(t, pool), Timeout: patient})
	kept, err := store.Create(t.Context(), finished(store, "kept"))
	require.NoError(t, err)
	require.Eventually(t, follower(t, pool, "replay_lsn >= pg_current_wal_lsn()"), time.Minute, 10*time.Millisecond)
	standby.leave(t, pool)

	const keys = 200 // more than the numbers that a sequence writes ahead
	var lost [keys]uint64
	for i := range keys {
		rec, err := store.Create(t.Context(), claimOf(store, strconv.Itoa(i)))
		require.NoError(t, err)
		lost[i] = rec.Version
	}
	primary.crash(t)
	var waiting sync.WaitGroup
	for w := range 8 {
		waiting.Go(func() {
			for i := w; i < keys; i += 8 {
				rec, err := store.Create(t.Context(), claimOf(store, strconv.Itoa(i)))
				if err != nil || rec.Version <= lost[i] {
					t.Errorf("key %d has version %d after %d: %v", i, rec.Version, lost[i], err)
				}
			}
		})
	}
	standby.run(t, "SELECT pg_promote()")
	waiting.Wait()
	found, err := store.Get(t.Context(), kept.Key)
	require.NoError(t, err)
	require.Equal(t, kept, found)
}

// TestFailoverWithoutResult: a function ends while the synchronous standby is away. Its result is not acknowledged. The primary may show it all
// the same, and then dies. The function is known to have begun, and does not run again.
func TestFailoverWithoutResult(t *testing.T) {
	needs.Time(t)
	primary, standby, pool := startPair(t)
	primary.run(t, "ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()")
	require.Eventually(t, follower(t, pool, "sync_state = 'sync'"), time.Minute, 10*time.Millisecond)
	schema := newSchema(t, pool)
	policy := idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: idem.MinLease})
	store := openImpatient(t, pool, idempg.Config{Schema: schema, Timeout: time.Second})
	first := guardOn(t, store, policy)
	second := guardOn(t, open(t, pool, idempg.Config{Schema: schema}), policy)
	var closing sync.WaitGroup
	t.Cleanup(closing.Wait)
	closing.Go(func() { // otherwise the guard retries for 30 seconds
		for ; t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			if rec, err := second.Store().Get(t.Context(), order); err == nil && rec.State == idem.Completed {
				time.Sleep(time.Second) // a retry must not take the visible result for an acknowledged one
				_ = store.Close()
				return
			}
		}
	})
	var err error
	for ran := false; !ran; { // the machine may stand still for longer than the claim may take
		_, err = idem.Do(t.Context(), first, order, nil, func(context.Context, *idem.Attempt) (string, error) {
			ran = true
			standby.leave(t, pool)
			return "done", nil
		})
	}
	require.ErrorIs(t, err, idem.ErrNotRecorded)
	again := func() (idem.Result[string], error) {
		return idem.Do(t.Context(), second, order, nil, func(context.Context, *idem.Attempt) (string, error) {
			t.Error("the function has run again")
			return "", nil
		})
	}
	require.Eventually(t, func() bool {
		res, err := again()
		return err == nil && res.Replayed && res.Value == "done"
	}, time.Minute, 10*time.Millisecond, "the primary shows what it has not acknowledged")
	primary.crash(t)
	standby.run(t, "SELECT pg_promote()")
	require.Eventually(t, func() bool {
		_, err := again()
		return errors.Is(err, idem.ErrInterrupted)
	}, time.Minute, 10*time.Millisecond)
}
