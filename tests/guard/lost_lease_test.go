package guard_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// A function whose lease cannot be renewed is told before anybody may take its
// key over, and cannot write its end afterwards.
func TestLostLeaseStopsTheFunctionFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newHookStore()
		down := func(context.Context, uint64, idem.Record) (idem.Record, error) { return idem.Record{}, errDisk }
		store.onSwap = down
		stalled, other := guardOn(t, store), guardOn(t, store.MemoryStore, rerun())

		var told, taken time.Time
		var versions [2]uint64
		var run sync.WaitGroup
		run.Go(func() {
			res, err := idem.Do(context.Background(), stalled, order, pay, func(ctx context.Context, a *idem.Attempt) (string, error) {
				<-ctx.Done()
				told, versions[0] = time.Now(), a.Version()
				if !errors.Is(context.Cause(ctx), idem.ErrLeaseLost) || !errors.Is(context.Cause(ctx), errDisk) {
					t.Errorf("cause = %v", context.Cause(ctx))
				}
				time.Sleep(10 * lease) // and goes on all the same
				store.onSwap = nil
				return "slow", nil
			})
			if res.Value != "slow" || !errors.Is(err, idem.ErrNotRecorded) || !errors.Is(err, idem.ErrLeaseLost) {
				t.Errorf("Do = %q, %v", res.Value, err)
			}
		})
		synctest.Wait()
		res, err := idem.Do(t.Context(), other, order, pay, func(_ context.Context, a *idem.Attempt) (string, error) {
			taken, versions[1] = time.Now(), a.Version()
			return "quick", nil
		}, idem.WithWait(idem.UntilDeadline))
		require.NoError(t, err)
		require.Equal(t, "quick", res.Value)
		require.Equal(t, 2, res.Record.Attempt)
		run.Wait()
		require.Less(t, told, taken)
		require.Less(t, versions[0], versions[1])
		require.Equal(t, "quick", replayed(t, other))
		require.EqualValues(t, 1, stalled.Counters().LeaseLost)
		require.Zero(t, stalled.Counters().StoreError)
	})
}

func TestLeaseLostToAnotherWriter(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name  string
		write func(t *testing.T, store *idem.MemoryStore, rec idem.Record)
		ends  error
		says  string
	}{
		{"removed by hand, succeeds", func(t *testing.T, store *idem.MemoryStore, rec idem.Record) {
			require.NoError(t, store.Delete(t.Context(), order, rec.Version))
		}, nil, "its record was removed"},
		{"settled by hand, succeeds", func(t *testing.T, store *idem.MemoryStore, rec idem.Record) {
			rec.State, rec.LeaseUntil = idem.Completed, time.Time{}
			_, err := store.Swap(t.Context(), rec.Version, rec)
			require.NoError(t, err)
		}, nil, "another attempt took the key over"},
		{"removed by hand, fails", func(t *testing.T, store *idem.MemoryStore, rec idem.Record) {
			require.NoError(t, store.Delete(t.Context(), order, rec.Version))
		}, context.Canceled, "its record was removed"},
		{"taken over", func(t *testing.T, store *idem.MemoryStore, rec idem.Record) {
			rec.Owner = "g:other#2"
			_, err := store.Swap(t.Context(), rec.Version, rec)
			require.NoError(t, err)
		}, nil, "another attempt took the key over"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				store := idem.NewMemoryStore(idem.MemoryConfig{})
				g := guardOn(t, store)
				began := time.Now()
				var theirs idem.Record
				res, err := idem.Do(t.Context(), g, order, pay, func(ctx context.Context, _ *idem.Attempt) (string, error) {
					tt.write(t, store, stored(t, store))
					theirs, _ = store.Get(t.Context(), order)
					<-ctx.Done()
					require.ErrorIs(t, context.Cause(ctx), idem.ErrLeaseLost)
					require.Equal(t, lease/3, time.Since(began), "noticed by the next renewal")
					return "value", tt.ends
				})
				require.Equal(t, "value", res.Value)
				require.ErrorIs(t, err, idem.ErrNotRecorded)
				require.ErrorIs(t, err, idem.ErrLeaseLost)
				require.ErrorContains(t, err, tt.says)
				after, _ := store.Get(t.Context(), order)
				require.Equal(t, theirs, after)
				require.EqualValues(t, 1, g.Counters().LeaseLost)
			})
		})
	}
}

// TestLeaseThatCannotBeRenewed: the function is told at once where the store does not come
// back, else a twelfth of the lease before others may take over, however slowly it fails.
func TestLeaseThatCannotBeRenewed(t *testing.T) {
	t.Parallel()
	for err, told := range map[error]time.Duration{
		idem.ErrClosed: lease / 3, idem.ErrPoisoned: lease / 3, errDisk: lease - lease/12,
	} {
		synctest.Test(t, func(t *testing.T) {
			store := newHookStore()
			store.onSwap = func(ctx context.Context, _ uint64, _ idem.Record) (idem.Record, error) {
				if errors.Is(err, errDisk) {
					select {
					case <-time.After(2 * time.Second):
					case <-ctx.Done():
					}
				}
				return idem.Record{}, err
			}
			began := time.Now()
			_, doErr := idem.Do(t.Context(), guardOn(t, store), order, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
				<-ctx.Done()
				require.ErrorIs(t, context.Cause(ctx), err)
				require.ErrorIs(t, context.Cause(ctx), idem.ErrLeaseLost)
				require.Equal(t, told, time.Since(began))
				return 1, nil
			})
			require.ErrorIs(t, doErr, idem.ErrNotRecorded)
		})
	}
}

// TestFailureAfterALostLease says nothing about the work: another attempt may be at it.
func TestFailureAfterALostLease(t *testing.T) {
	t.Parallel()
	for _, end := range []error{errDeclined, idem.Permanent(errDeclined)} {
		synctest.Test(t, func(t *testing.T) {
			store := newHookStore()
			store.onSwap = func(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
				if rec.State == idem.Processing { // no renewal gets through
					return idem.Record{}, errDisk
				}
				return store.MemoryStore.Swap(ctx, version, rec)
			}
			_, err := idem.Do(t.Context(), guardOn(t, store), order, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
				<-ctx.Done()
				return 0, end
			})
			require.ErrorIs(t, err, idem.ErrInterrupted)
			require.Equal(t, idem.Interrupted, stored(t, store).State)
		})
	}
}

// sessionStore can lose the owner of this process, as a store behind a network does.
type sessionStore struct {
	*hookStore
	session context.Context
}

func (s *sessionStore) Owner() string                             { return "session" }
func (s *sessionStore) Alive(string) bool                         { return s.session.Err() == nil }
func (s *sessionStore) OwnerContext(owner string) context.Context { return s.session }

// TestLostOwnerStopsTheFunctionAtOnce: also while a renewal hangs, and long before the lease is over.
func TestLostOwnerStopsTheFunctionAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		session, cut := context.WithCancelCause(t.Context())
		store := &sessionStore{newHookStore(), session}
		var back atomic.Bool
		store.onSwap = func(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
			if back.Load() {
				return store.MemoryStore.Swap(ctx, version, rec)
			}
			<-ctx.Done()
			return idem.Record{}, ctx.Err()
		}
		g := guardOn(t, store)
		time.AfterFunc(lease/2, func() { cut(errDisk) })
		began := time.Now()
		res, err := idem.Do(t.Context(), g, order, pay, func(ctx context.Context, _ *idem.Attempt) (string, error) {
			<-ctx.Done()
			require.ErrorIs(t, context.Cause(ctx), idem.ErrLeaseLost)
			require.ErrorIs(t, context.Cause(ctx), errDisk)
			require.Equal(t, lease/2, time.Since(began))
			back.Store(true)
			return "value", nil
		})
		require.NoError(t, err, "nobody has taken the key over")
		require.Equal(t, "value", res.Value)
		require.EqualValues(t, 1, g.Counters().LeaseLost)

		res, err = idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: "late"}, pay, func(ctx context.Context, _ *idem.Attempt) (string, error) {
			<-ctx.Done()
			return "late", nil
		})
		require.NoError(t, err)
		require.Equal(t, "late", res.Value, "an attempt of an owner that is lost already is told so too")
	})
}

// A claim that is acknowledged after its lease runs only if the store confirms it: another caller may have found the key
// interrupted meanwhile, and have run the work again.
func TestClaimAcknowledgedTooLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newHookStore()
		store.onCreate = func(ctx context.Context, rec idem.Record) (idem.Record, error) {
			rec, err := store.MemoryStore.Create(ctx, rec)
			time.Sleep(2 * lease)
			return rec, err
		}
		runs := 0
		run := func(context.Context, *idem.Attempt) (string, error) { runs++; return "once", nil }
		slow, other := guardOn(t, store), guardOn(t, store.MemoryStore, rerun())
		var late sync.WaitGroup
		late.Go(func() {
			_, err := idem.Do(context.Background(), slow, order, pay, run)
			if err == nil {
				t.Error("the late claim has run")
			}
		})
		time.Sleep(lease)
		_, err := idem.Do(t.Context(), other, order, pay, run)
		late.Wait()
		require.NoError(t, err)
		require.Equal(t, 1, runs)

		unused := idem.Key{Scope: "order", ID: "unused"}
		store.onSwap = func(context.Context, uint64, idem.Record) (idem.Record, error) { return idem.Record{}, errDisk }
		_, err = idem.Do(t.Context(), slow, unused, nil, run)
		require.ErrorContains(t, err, "nothing was run")
		_, err = store.Get(t.Context(), unused)
		require.ErrorIs(t, err, idem.ErrNotFound, "the claim is withdrawn")
		store.onSwap = nil
		_, err = idem.Do(t.Context(), slow, unused, nil, run)
		require.NoError(t, err)
	})
}
