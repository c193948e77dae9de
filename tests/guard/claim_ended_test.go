package guard_test

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/testkit/unused"
)

// endedClaims calls meanwhile after it has written the first claim. Reads then fail with fault until a time.
type endedClaims struct {
	idem.Store
	meanwhile func()
	claimed   bool
	fault     error
	until     time.Time
}

func (s *endedClaims) written() {
	if !s.claimed {
		s.claimed = true
		s.meanwhile()
	}
}

func (s *endedClaims) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	defer s.written()
	return s.Store.Create(ctx, rec)
}

func (s *endedClaims) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	defer s.written()
	return s.Store.Swap(ctx, version, rec)
}

func (s *endedClaims) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if s.claimed && time.Now().Before(s.until) {
		return idem.Record{}, s.fault
	}
	return s.Store.Get(ctx, key)
}

var localStores = map[string]func(*testing.T) idem.Store{
	"memory": func(*testing.T) idem.Store { return idem.NewMemoryStore(idem.MemoryConfig{}) },
	"file": func(t *testing.T) idem.Store {
		s, err := idem.OpenBoltStore(t.Context(), filepath.Join(t.TempDir(), "idem.db"), idem.BoltConfig{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	},
	"shared file": func(t *testing.T) idem.Store {
		s, err := idem.OpenTransient(t.Context(), filepath.Join(t.TempDir(), "idem.db"), idem.BoltConfig{LockTimeout: time.Minute})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	},
}

// The module examples/cluster runs the same table on PostgreSQL and Redis.
func TestUnusedClaimIsUndone(t *testing.T) {
	t.Parallel()
	for place, open := range localStores {
		t.Run(place, func(t *testing.T) { unused.Check(t, open(t)) })
	}
}

// A signal cancels the context and closes the guard while another process holds the file.
func TestCloseWaitsForAnAbandonedClaim(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		memory := idem.NewMemoryStore(idem.MemoryConfig{})
		claims := &endedClaims{Store: memory, meanwhile: cancel, fault: idem.ErrLocked, until: time.Now().Add(5 * time.Second)}
		g, fn := guardOn(t, claims, idem.WithSecret(testSecret)), mustNotRun[int](t)
		returned := make(chan error, 1)
		go func() {
			_, err := idem.Do(ctx, g, order, nil, fn)
			returned <- err
		}()
		<-ctx.Done()
		require.NoError(t, g.Close())
		_, err := memory.Get(t.Context(), order)
		require.ErrorIs(t, err, idem.ErrNotFound)
		require.ErrorIs(t, <-returned, context.Canceled)
	})
}

func TestAbandonedClaimThatRemainsIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		claims := &endedClaims{Store: idem.NewMemoryStore(idem.MemoryConfig{}), meanwhile: cancel, fault: idem.ErrUnavailable, until: time.Now().Add(time.Hour)}
		g := guardOn(t, claims, idem.WithSecret(testSecret))
		_, err := idem.Do(ctx, g, order, nil, mustNotRun[int](t))
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorContains(t, err, "could not be withdrawn")
		require.NotErrorIs(t, err, idem.ErrUnavailable, "that would promise that nothing was written")
		require.EqualValues(t, 1, g.Counters().StoreError)
	})
}

func TestConsumerStoppedDuringTheClaimCountsNoFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		run, stop := context.WithCancel(t.Context())
		defer stop()
		consumer, err := inbox.NewConsumer(run)
		require.NoError(t, err)
		claims := &endedClaims{Store: idem.NewMemoryStore(idem.MemoryConfig{})}
		g := guardOn(t, claims, idem.WithSecret(testSecret))
		verdict := consumer.Handle(inbox.Message{Failures: 1, Handle: func(ctx context.Context) error {
			claims.meanwhile = func() { stop(); <-ctx.Done() }
			_, err := idem.Do(ctx, g, order, nil, mustNotRun[int](t))
			return err
		}})
		require.True(t, verdict.Again)
		require.Equal(t, 1, verdict.Failures)
		require.NoError(t, consumer.Close())
		_, err = claims.Get(t.Context(), order)
		require.ErrorIs(t, err, idem.ErrNotFound)
	})
}
