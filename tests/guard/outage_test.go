package guard_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/tiered"
)

// outageStore is a server whose writes fail for a while.
type outageStore struct {
	*idem.MemoryStore
	err     error
	applies bool // only the acknowledgements are lost

	mu    sync.Mutex
	until time.Time
}

func newOutageStore(err error, applies bool) *outageStore {
	return &outageStore{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{}), err: err, applies: applies}
}

func (*outageStore) Remote() bool { return true }

func (s *outageStore) failFor(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until = time.Now().Add(d)
}

func (s *outageStore) write(apply func() (idem.Record, error)) (idem.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !time.Now().Before(s.until) {
		return apply()
	}
	if s.applies {
		_, _ = apply()
	}
	return idem.Record{}, s.err
}

func (s *outageStore) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	return s.write(func() (idem.Record, error) { return s.MemoryStore.Create(ctx, rec) })
}

func (s *outageStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	return s.write(func() (idem.Record, error) { return s.MemoryStore.Swap(ctx, version, rec) })
}

func (s *outageStore) Delete(ctx context.Context, key idem.Key, version uint64) error {
	_, err := s.write(func() (idem.Record, error) { return idem.Record{}, s.MemoryStore.Delete(ctx, key, version) })
	return err
}

// endsInOutage returns work that ends as an outage begins.
func (s *outageStore) endsInOutage(d time.Duration, err error) func(context.Context, *idem.Attempt) (string, error) {
	return func(context.Context, *idem.Attempt) (string, error) {
		s.failFor(d)
		return "value", err
	}
}

func eachOutage(t *testing.T, test func(*testing.T, *outageStore)) {
	for _, tt := range []struct {
		err     error
		applies bool
	}{{io.EOF, false}, {io.EOF, true}, {idem.ErrUnavailable, false}, {idem.ErrReadOnly, false}} {
		t.Run(fmt.Sprint(tt.err, " ", tt.applies), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newOutageStore(tt.err, tt.applies)) })
		})
	}
}

func TestOutcomeOutlivesOutage(t *testing.T) {
	t.Parallel()
	for state, end := range map[idem.State]error{
		idem.Completed: nil, idem.Failed: idem.Permanent(errDeclined), idem.Interrupted: idem.Unknown(errDeclined), 0: errDeclined,
	} {
		eachOutage(t, func(t *testing.T, store *outageStore) {
			wrapped, err := tiered.New(idem.NewMemoryStore(idem.MemoryConfig{}), store, tiered.Config{})
			require.NoError(t, err)
			_, err = idem.Do(t.Context(), guardOn(t, wrapped), order, pay, store.endsInOutage(20*time.Second, end))
			require.NotErrorIs(t, err, idem.ErrNotRecorded)
			rec, err := store.Get(t.Context(), order)
			require.Equal(t, state == 0, errors.Is(err, idem.ErrNotFound))
			require.Equal(t, state, rec.State)
		})
	}
}

func TestStepOutlivesOutage(t *testing.T) {
	t.Parallel()
	for outage, want := range map[time.Duration]error{2 * time.Second: nil, 20 * time.Second: idem.ErrLeaseLost} {
		eachOutage(t, func(t *testing.T, store *outageStore) {
			g := guardOn(t, store, idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: 10 * time.Second}))
			_, err := idem.Do(t.Context(), g, order, pay, func(ctx context.Context, a *idem.Attempt) (int, error) {
				store.failFor(outage)
				_, err := step(ctx, a, "charge")
				require.ErrorIs(t, err, want)
				return 0, idem.Unknown(errDeclined)
			})
			require.ErrorIs(t, err, idem.ErrInterrupted)
			require.Equal(t, []idem.StepResult{{Name: "charge", Value: []byte("1")}}, stored(t, store).Steps)
		})
	}
}

func TestChunksOutliveOutage(t *testing.T) {
	t.Parallel()
	eachOutage(t, func(t *testing.T, store *outageStore) {
		value := result.Chunks{Kind: "http.chunk", Key: order, Version: 1}
		w := result.NewChunkWriter(store, value, 2*result.ChunkSize, time.Hour)
		store.failFor(20 * time.Second)
		w.Add(make([]byte, result.ChunkSize+1))
		_, kept := w.Finish()
		require.True(t, kept)
		n, err := value.Count(t.Context(), store)
		require.NoError(t, err)
		require.Equal(t, 2, n)
	})
}

// disconnected is a server on which every owner looks dead.
type disconnected struct{ *outageStore }

func (disconnected) Owner() string     { return "owner" }
func (disconnected) Alive(string) bool { return false }

func TestSweepSparesChunksOfRetryingOwner(t *testing.T) {
	t.Parallel()
	store := disconnected{newOutageStore(nil, false)}
	res, err := idem.Do(t.Context(), guardOn(t, store), order, pay, func(ctx context.Context, a *idem.Attempt) (int, error) {
		value := result.Chunks{Kind: "http.chunk", Key: order, Version: a.Version()}
		result.NewChunkWriter(store, value, result.ChunkSize, time.Hour).Add(make([]byte, result.ChunkSize))
		require.NoError(t, result.SweepChunks(ctx, store, value.Kind, func(idem.Record) (uint64, bool) { return 0, false }))
		return value.Count(ctx, store)
	})
	require.NoError(t, err)
	require.Equal(t, 1, res.Value)
}

func TestRetryNeverOverwritesTakeover(t *testing.T) {
	t.Parallel()
	for _, end := range []error{nil, errDeclined} {
		synctest.Test(t, func(t *testing.T) {
			store := newOutageStore(io.EOF, false)
			policy := idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: 5 * time.Second, OnInterrupted: idem.Rerun()})
			first, done := guardOn(t, store, policy), make(chan error)
			go func() {
				_, err := idem.Do(t.Context(), first, order, pay, store.endsInOutage(20*time.Second, end))
				done <- err
			}()
			time.Sleep(10 * time.Second)
			res, err := idem.Do(t.Context(), guardOn(t, store.MemoryStore, policy), order, pay, returns("second", nil))
			require.NoError(t, err)
			require.Error(t, <-done)
			require.Equal(t, res.Record, stored(t, store))
		})
	}
}

func TestRetriesAreBounded(t *testing.T) {
	t.Parallel()
	for failure, want := range map[error]time.Duration{
		io.EOF: retry.Limit, retry.Never(io.EOF): 0, idem.ErrFull: 0, idem.ErrClosed: 0, idem.ErrCorrupt: 0, idem.ErrInvalidRecord: 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			store, began := newOutageStore(failure, false), time.Now()
			_, err := idem.Do(t.Context(), guardOn(t, store), order, pay, store.endsInOutage(time.Hour, nil))
			require.ErrorIs(t, err, idem.ErrNotRecorded)
			require.ErrorIs(t, err, failure)
			require.Equal(t, want, time.Since(began))
		})
	}
}

func TestShutdownEndsRetries(t *testing.T) {
	t.Parallel()
	eachOutage(t, func(t *testing.T, store *outageStore) {
		g, began, done := guardOn(t, store), time.Now(), make(chan error)
		go func() {
			_, err := idem.Do(t.Context(), g, order, pay, store.endsInOutage(time.Hour, nil))
			done <- err
		}()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, g.Shutdown(ctx), context.DeadlineExceeded)
		require.ErrorIs(t, <-done, idem.ErrNotRecorded)
		require.Equal(t, time.Second, time.Since(began))
	})
}
