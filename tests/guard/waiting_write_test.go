package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
)

// waitingWrites calls wait before each change of a record. To a guard, it is a custom store.
type waitingWrites struct {
	idem.Store
	wait func(context.Context) error
}

func (s waitingWrites) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	if err := s.wait(ctx); err != nil {
		return idem.Record{}, err
	}
	return s.Store.Swap(ctx, version, rec)
}

func (s waitingWrites) Delete(ctx context.Context, key idem.Key, version uint64) error {
	if err := s.wait(ctx); err != nil {
		return err
	}
	return s.Store.Delete(ctx, key, version)
}

// wrapping declares which stores hold its records.
type wrapping struct {
	idem.Store
	inner []idem.Store
}

func (s wrapping) Unwrap() []idem.Store { return s.inner }

type farStore struct{ idem.Store }

func (farStore) Remote() bool { return true }

func silence(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestTimeForAnOutcome(t *testing.T) {
	t.Parallel()
	file, custom := localStores["file"](t), idem.NewMemoryStore(idem.MemoryConfig{})
	for _, tt := range []struct {
		name  string
		inner []idem.Store
		wait  func(context.Context) error
		want  time.Duration
	}{
		{"file", []idem.Store{file}, silence, 10 * time.Minute},
		{"locked file", []idem.Store{file}, func(context.Context) error { return idem.ErrLocked }, 30 * time.Second},
		{"custom store", []idem.Store{custom}, silence, 30 * time.Second},
		{"custom store and file", []idem.Store{custom, file}, silence, 30 * time.Second},
		{"file and server", []idem.Store{file, farStore{custom}}, silence, 30 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := wrapping{waitingWrites{idem.NewMemoryStore(idem.MemoryConfig{}), tt.wait}, tt.inner}
				began := time.Now()
				_, err := idem.Do(t.Context(), guardOn(t, store, idem.WithSecret(testSecret)), order, nil, returns(7, nil))
				require.ErrorIs(t, err, idem.ErrNotRecorded)
				require.Equal(t, tt.want, time.Since(began).Truncate(time.Second))
			})
		})
	}
}

func TestWaitingWriteSparesLaterDecisions(t *testing.T) {
	t.Parallel()
	for who, decide := range map[string]func(context.Context, *idem.Guard) error{
		"successor": func(ctx context.Context, g *idem.Guard) error {
			_, err := idem.Do(ctx, g, order, nil, returns(8, nil), idem.WithRecovery(idem.Rerun()))
			return err
		},
		"operator": func(ctx context.Context, g *idem.Guard) error {
			_, err := g.Settle(ctx, order, idem.Done(8), "checked")
			return err
		},
	} {
		for _, tt := range []struct {
			write         string
			failure, want error
		}{
			{"result", nil, idem.ErrLeaseLost},
			{"release", errDisk, idem.ErrLeaseLost},
			{"withdrawal", nil, context.Canceled},
		} {
			t.Run(who+"/"+tt.write, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					file := localStores["file"](t)
					other := guardOn(t, file)
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					var store idem.Store = waitingWrites{file, func(ctx context.Context) error {
						time.Sleep(5 * time.Minute)
						return decide(ctx, other)
					}}
					if tt.write == "withdrawal" {
						store = stalledClaims{store, cancel}
					}
					g := guardOn(t, wrapping{store, []idem.Store{file}}, idem.WithSecret(testSecret))
					_, err := idem.Do(ctx, g, order, nil, returns(7, tt.failure))
					require.ErrorIs(t, err, tt.want)
					require.NotContains(t, err.Error(), "could not be withdrawn")
					require.Equal(t, "8", string(stored(t, file).Value))
				})
			})
		}
	}
}

func TestFinishedStepOutlastsAStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		file, thaw := localStores["file"](t), time.Now().Add(5*time.Minute)
		first := true
		store := waitingWrites{file, func(ctx context.Context) error {
			if first { // as at the end of the lease: waiting for that here would block its renewal on a mutex, and so the fake clock
				first = false
				time.Sleep(time.Minute)
				return context.DeadlineExceeded
			}
			retry.Sleep(ctx, time.Until(thaw))
			return ctx.Err()
		}}
		g := guardOn(t, wrapping{store, []idem.Store{file}}, idem.WithSecret(testSecret),
			idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: time.Hour, OnInterrupted: idem.Rerun()}))
		charges := 0
		work := func(ctx context.Context, a *idem.Attempt) (int, error) {
			return idem.Step(ctx, a, "charge", func(context.Context) (int, error) {
				charges++
				return 7, nil
			})
		}
		_, err := idem.Do(t.Context(), g, order, nil, work)
		require.ErrorIs(t, err, idem.ErrInterrupted)
		_, err = idem.Do(t.Context(), g, order, nil, work)
		require.NoError(t, err)
		require.Equal(t, 1, charges)
	})
}

func TestCancelledRerunOnASilentServer(t *testing.T) {
	t.Parallel()
	for failure, want := range map[error]time.Duration{nil: 31 * time.Second, idem.Unknown(errDisk): time.Second} {
		synctest.Test(t, func(t *testing.T) {
			memory := idem.NewMemoryStore(idem.MemoryConfig{})
			first, _ := idem.Do(t.Context(), guardOn(t, memory), order, nil, returns(7, failure))
			g := guardOn(t, farStore{waitingWrites{memory, silence}}, idem.WithSecret(memory.Secret()))
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			began := time.Now()
			_, err := idem.Do(ctx, g, order, nil, mustNotRun[int](t), idem.WithForce(), idem.WithRecovery(idem.Rerun()))
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.Equal(t, want, time.Since(began), "only a finished record is worth the wait")
			require.Equal(t, first.Record.Version, stored(t, memory).Version)
		})
	}
}
