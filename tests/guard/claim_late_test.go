package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
)

// slowClaims takes its time for a claim, and then says nothing of where its records are.
type slowClaims struct {
	idem.Store
	claimed bool
}

func (s *slowClaims) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	s.claimed = true
	time.Sleep(naming.MigrationNotice)
	return s.Store.Create(ctx, rec)
}

func (s *slowClaims) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if s.claimed && key.Scope == naming.MigrationScope {
		return idem.Record{}, idem.ErrUnavailable
	}
	return s.Store.Get(ctx, key)
}

// TestLateClaimUnchecked: a claim of which it is open whether the store still decides is withdrawn, and nobody is told that nothing was written.
func TestLateClaimUnchecked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		memory := idem.NewMemoryStore(idem.MemoryConfig{})
		defer memory.Close()
		g, err := idem.New(&slowClaims{Store: memory}, idem.WithSecret(testSecret))
		require.NoError(t, err)
		key := idem.Key{Scope: "charge", ID: "order-17"}
		_, err = idem.Do(t.Context(), g, key, nil, mustNotRun[int](t))
		require.ErrorContains(t, err, "store cannot be reached")
		require.NotErrorIs(t, err, idem.ErrUnavailable)
		_, err = memory.Get(t.Context(), key)
		require.ErrorIs(t, err, idem.ErrNotFound)
	})
}

// stalledClaims calls meanwhile between writing a claim and acknowledging it.
type stalledClaims struct {
	idem.Store
	meanwhile func()
}

func (s stalledClaims) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	defer s.meanwhile()
	return s.Store.Create(ctx, rec)
}

// TestLateClaimResolved: an operator resolves the key while its claimant stalls. Withdrawing the claim must not delete that result.
func TestLateClaimResolved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		memory := idem.NewMemoryStore(idem.MemoryConfig{})
		operator := guardOn(t, memory)
		g, err := idem.New(stalledClaims{memory, func() {
			time.Sleep(2 * idem.API.Lease)
			_, err := operator.Settle(t.Context(), order, idem.Done(7), "charged manually")
			require.NoError(t, err)
		}}, idem.WithSecret(memory.Secret()))
		require.NoError(t, err)
		_, err = idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
		require.ErrorContains(t, err, "nothing was run")
		res, err := idem.Do(t.Context(), operator, order, nil, mustNotRun[int](t))
		require.NoError(t, err)
		require.Equal(t, 7, res.Value)
	})
}

// exiting is a store whose other owner finishes and exits just before it is asked about.
type exiting struct {
	idem.Store
	finish func()
}

func (exiting) Owner() string       { return "duplicate" }
func (s exiting) Alive(string) bool { s.finish(); return false }

// TestOwnerExitsAfterResult: a process that exits after recording its result was not interrupted.
func TestOwnerExitsAfterResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		memory, finish := idem.NewMemoryStore(idem.MemoryConfig{}), make(chan struct{})
		owner := guardOn(t, memory)
		go func() {
			_, _ = idem.Do(t.Context(), owner, order, nil, func(context.Context, *idem.Attempt) (int, error) { <-finish; return 7, nil })
		}()
		synctest.Wait()
		g, err := idem.New(exiting{memory, func() { close(finish); synctest.Wait() }}, idem.WithSecret(memory.Secret()))
		require.NoError(t, err)
		res, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
		require.NoError(t, err)
		require.Equal(t, 7, res.Value)
	})
}

// readOnce is a store that becomes unavailable after it has returned one record.
type readOnce struct {
	idem.Store
	read bool
}

func (s *readOnce) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if s.read {
		return idem.Record{}, idem.ErrUnavailable
	}
	rec, err := s.Store.Get(ctx, key)
	s.read = err == nil
	return rec, err
}

func (s *readOnce) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	if s.read {
		return idem.Record{}, idem.ErrUnavailable
	}
	return s.Store.Create(ctx, rec)
}

// TestRereadFails: a key that was seen interrupted stays so. A store error would let an adapter that fails open run the work.
func TestRereadFails(t *testing.T) {
	t.Parallel()
	memory, past := idem.NewMemoryStore(idem.MemoryConfig{}), time.Now().Add(-time.Minute)
	_, err := memory.Create(t.Context(), idem.Record{Key: order, State: idem.Processing, Owner: "o", LeaseUntil: past, ExpiresAt: past.Add(time.Hour)})
	require.NoError(t, err)
	g, err := idem.New(&readOnce{Store: memory}, idem.WithSecret(testSecret))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
	require.ErrorIs(t, err, idem.ErrInterrupted)
	require.NotErrorIs(t, err, idem.ErrUnavailable)
}
