package idem

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/core/retry"
)

// checkedServer is a remote store that delays the answer to the first read of each migration check.
type checkedServer struct {
	Store
	delay   time.Duration
	dead    atomic.Int32 // how many more checks get no answer
	moving  atomic.Bool
	checks  atomic.Int32
	running atomic.Int32
}

func (*checkedServer) Remote() bool { return true }

func (s *checkedServer) Get(ctx context.Context, key Key) (Record, error) {
	if key.ID != naming.ArrivingID {
		return Record{}, ErrNotFound
	}
	s.checks.Add(1)
	s.running.Add(1)
	defer s.running.Add(-1)
	err := ErrNotFound
	if s.moving.Load() {
		err = nil
	}
	answered := time.After(s.delay)
	if s.dead.Add(-1) >= 0 {
		answered = nil
	}
	select {
	case <-answered:
		return Record{}, err
	case <-ctx.Done():
		return Record{}, ctx.Err()
	}
}

// staleGuard returns a guard whose last check is too old, and whose next one is stuck on a dead connection until the test ends.
func staleGuard(t *testing.T, delay time.Duration) (*Guard, *checkedServer) {
	t.Helper()
	server := &checkedServer{}
	g, err := New(server, WithSecret([]byte("0123456789abcdef")))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, g.Close()) })
	time.Sleep(naming.MigrationNotice)
	server.delay = delay
	server.dead.Store(1)
	startCheck(t.Context(), g)
	server.checks.Store(0)
	return g, server
}

// startCheck returns when a call that needs the migration check is waiting.
func startCheck(ctx context.Context, g *Guard) <-chan error {
	result := make(chan error, 1)
	go func() { result <- g.Forget(ctx, Key{Scope: "order", ID: "1"}) }()
	synctest.Wait()
	return result
}

func TestCrowdSharesMigrationCheck(t *testing.T) {
	for name, c := range map[string]struct {
		dead int32
		want error
	}{
		"complete":         {},
		"moving":           {want: ErrElsewhere},
		"dead connections": {dead: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, server := staleGuard(t, time.Millisecond)
				server.dead.Store(c.dead)
				server.moving.Store(c.want != nil)
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				var crowd sync.WaitGroup
				for range 100 {
					result := startCheck(ctx, g)
					crowd.Go(func() { assert.ErrorIs(t, <-result, c.want) })
				}
				crowd.Wait()
				require.Equal(t, c.dead+1, server.checks.Load())

				synctest.Sleep(retry.Limit)
				require.EqualValues(t, 1, server.running.Load(), "abandoned checks end without Close")
			})
		})
	}
}

func TestStaleMigrationCheckServesNoLaterCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, server := staleGuard(t, 2*naming.MigrationNotice)
		early := startCheck(t.Context(), g)
		time.Sleep(time.Second)
		server.moving.Store(true)
		time.Sleep(naming.MigrationNotice)
		late := startCheck(t.Context(), g)
		require.NoError(t, <-early)
		require.ErrorIs(t, <-late, ErrElsewhere)
	})
}

func TestMigrationCheckOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, server := staleGuard(t, 100*time.Millisecond)
		time.Sleep(time.Second)
		ctx, cancel := context.WithCancel(t.Context())
		impatient := startCheck(ctx, g)
		patient := startCheck(t.Context(), g)
		cancel()
		require.ErrorIs(t, <-impatient, context.Canceled)
		require.NoError(t, <-patient)
		require.EqualValues(t, 1, server.checks.Load())
	})
}

func TestCloseStopsMigrationCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, server := staleGuard(t, time.Millisecond)
		server.dead.Store(1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		waiting := startCheck(ctx, g)
		time.Sleep(time.Second)
		require.NoError(t, g.Close())
		require.NoError(t, <-waiting, "the store is still open")
		require.EqualValues(t, 1, server.running.Load(), "only the check that has its own caller remains")
	})
}
