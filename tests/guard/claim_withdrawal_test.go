package guard_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/private"
)

// The commands run and each have a rule that admits a claim.
func TestRecordsThatMoveDuringTheClaimStopTheWork(t *testing.T) {
	t.Parallel()
	for name, rules := range map[string]private.Rules{
		"plain call":    {},
		"admitted call": {Admit: func(context.Context) error { return nil }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				memory := idem.NewMemoryStore(idem.MemoryConfig{})
				g := guardOn(t, stalledClaims{memory, func() {
					_, err := memory.Create(t.Context(), idem.Record{
						Key: idem.Key{Scope: naming.MigrationScope, ID: naming.LeavingID}, State: idem.Completed,
						Value: []byte(naming.PhaseMoving), ExpiresAt: time.Now().Add(time.Hour),
					})
					require.NoError(t, err)
					time.Sleep(naming.MigrationNotice)
				}}, idem.WithSecret(testSecret))

				_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t), private.With(rules))
				require.ErrorIs(t, err, idem.ErrElsewhere)
				_, err = memory.Get(t.Context(), order)
				require.ErrorIs(t, err, idem.ErrNotFound)
			})
		})
	}
}

// The program often exits after a rejection, which would end a withdrawal in the background.
func TestRefusedClaimIsWithdrawnBeforeTheCallReturns(t *testing.T) {
	t.Parallel()
	eachOutage(t, func(t *testing.T, store *outageStore) {
		rejectStoredClaim := private.With(private.Rules{Admit: func(ctx context.Context) error {
			if rec, _ := store.Get(ctx, order); rec.Version == 0 {
				return nil
			}
			store.failFor(5 * time.Second)
			return idem.ErrInProgress
		}})
		_, err := idem.Do(t.Context(), guardOn(t, store), order, nil, mustNotRun[int](t), rejectStoredClaim)
		require.ErrorIs(t, err, idem.ErrInProgress)
		_, err = store.Get(t.Context(), order)
		require.ErrorIs(t, err, idem.ErrNotFound)
	})
}

// There is probably no claim, so the call neither waits for the store nor reports one.
func TestUnacknowledgedClaimGetsOneBriefWithdrawal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newHookStore()
		store.onCreate = func(context.Context, idem.Record) (idem.Record, error) { return idem.Record{}, io.EOF }
		store.onGet = func(ctx context.Context, key idem.Key) (idem.Record, error) {
			if store.writes.Load() > 0 {
				<-ctx.Done()
			}
			return store.MemoryStore.Get(ctx, key)
		}
		began := time.Now()
		_, err := idem.Do(t.Context(), guardOn(t, store), order, nil, mustNotRun[int](t))
		require.ErrorIs(t, err, io.EOF)
		require.NotContains(t, err.Error(), "could not be withdrawn")
		require.Equal(t, time.Second, time.Since(began))
	})
}

func TestLateClaimThatRemainsIsOneStoreError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := newHookStore()
		store.onSwap = func(context.Context, uint64, idem.Record) (idem.Record, error) { return idem.Record{}, errDisk }
		store.onDelete = func(context.Context, idem.Key, uint64) error { return errDisk }
		g := guardOn(t, stalledClaims{store, func() { time.Sleep(lease) }}, idem.WithSecret(testSecret))
		_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t))
		require.ErrorContains(t, err, "could not be withdrawn")
		require.EqualValues(t, 1, g.Counters().StoreError)
	})
}

func TestLateClaimThatWasForgottenNeedsNoWithdrawal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		memory := idem.NewMemoryStore(idem.MemoryConfig{})
		operator := guardOn(t, memory)
		g := guardOn(t, stalledClaims{memory, func() {
			time.Sleep(2 * lease)
			require.NoError(t, operator.Forget(t.Context(), order))
		}}, idem.WithSecret(memory.Secret()))
		_, err := idem.Do(t.Context(), g, order, nil, mustNotRun[int](t), rerun())
		require.ErrorContains(t, err, "nothing was run")
		require.NotContains(t, err.Error(), "could not be withdrawn")
	})
}
