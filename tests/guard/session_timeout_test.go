package guard_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

// timedStore is a server on which the process has a session.
type timedStore struct {
	*outageStore
	timeout time.Duration
	session context.Context
	overrun atomic.Int64 // how long the next Swap takes, whatever its deadline
}

func newTimedStore(timeout time.Duration) *timedStore {
	return &timedStore{outageStore: newOutageStore(io.EOF, false), timeout: timeout, session: context.Background()}
}

func (s *timedStore) Secret() []byte                      { return []byte("the same in every store") }
func (s *timedStore) SessionTimeout() time.Duration       { return s.timeout }
func (s *timedStore) OwnerContext(string) context.Context { return s.session }

func (s *timedStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	time.Sleep(time.Duration(s.overrun.Swap(0)))
	return s.outageStore.Swap(ctx, version, rec)
}

func TestPresetLeaseFollowsSessionTimeout(t *testing.T) {
	t.Parallel()
	const long = 2 * time.Minute
	rerun, changed := idem.Payments, idem.Payments
	rerun.OnInterrupted, changed.Lease = idem.Rerun(), 5*time.Second
	for name, tt := range map[string]struct {
		session, want time.Duration
		policy        idem.Policy
	}{
		"no session":      {0, 30 * time.Second, idem.API},
		"default timeout": {10 * time.Second, 30 * time.Second, idem.API},
		"default":         {long, 2 * long, idem.API},
		"preset":          {long, 2 * long, idem.Orders},
		"copy of preset":  {long, 2 * long, rerun},
		"changed lease":   {long, 5 * time.Second, changed},
		"own policy":      {long, 30 * time.Second, idem.Policy{Retention: time.Hour, Lease: 30 * time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			store := newTimedStore(tt.session)
			require.Equal(t, tt.want, guardOn(t, store, idem.WithPolicy(tt.policy)).Policy().Lease)
			_, err := idem.Do(t.Context(), guardOn(t, store), order, pay, func(context.Context, *idem.Attempt) (int, error) {
				rec := stored(t, store)
				require.Equal(t, tt.want, rec.LeaseUntil.Sub(rec.UpdatedAt))
				return 0, nil
			}, idem.WithPolicy(tt.policy))
			require.NoError(t, err)
		})
	}
}

func TestLockLeaseFollowsSessionTimeout(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		session, want time.Duration
		options       []lock.Option
	}{
		{10 * time.Second, lock.DefaultTTL, nil},
		{time.Minute, 2 * time.Minute, nil},
		{time.Minute, lock.DefaultTTL, []lock.Option{lock.WithTTL(lock.DefaultTTL)}},
	} {
		store := newTimedStore(tt.session)
		locks, err := lock.New(guardOn(t, store), order.Scope, tt.options...)
		require.NoError(t, err)
		held, err := locks.TryLock(t.Context(), order.ID)
		require.NoError(t, err)
		rec := stored(t, store)
		require.NoError(t, held.Unlock(t.Context()))
		require.Equal(t, tt.want, rec.LeaseUntil.Sub(rec.UpdatedAt))
	}
}

func TestWorkOutlastsWhatItsSessionDoes(t *testing.T) {
	t.Parallel()
	const timeout, outage = 2 * time.Minute, 84 * time.Second
	wrappers := map[string]func(*testing.T, idem.Store) (idem.Store, error){
		"plain": func(_ *testing.T, s idem.Store) (idem.Store, error) { return s, nil },
		"tiered": func(_ *testing.T, s idem.Store) (idem.Store, error) {
			return tiered.New(idem.NewMemoryStore(idem.MemoryConfig{}), s, tiered.Config{})
		},
		"migrate": func(t *testing.T, s idem.Store) (idem.Store, error) {
			old := newTimedStore(0)
			moving, err := migrate.Move(t.Context(), old, s)
			if err != nil {
				return nil, err
			}
			return moving, moving.Switch(t.Context())
		},
	}
	during := map[string]func(context.Context, idem.Store, *idem.Attempt) error{
		"ends": func(context.Context, idem.Store, *idem.Attempt) error { return nil },
		"runs": func(ctx context.Context, _ idem.Store, _ *idem.Attempt) error {
			retry.Sleep(ctx, 3*timeout)
			return context.Cause(ctx)
		},
		"ends a step": func(ctx context.Context, _ idem.Store, a *idem.Attempt) error {
			_, err := idem.Step(ctx, a, "step", func(context.Context) (int, error) { return 1, nil })
			return err
		},
		"stores a chunk": func(_ context.Context, s idem.Store, a *idem.Attempt) error {
			w := result.NewChunkWriter(s, result.Chunks{Kind: "chunk", Key: a.Key(), Version: a.Version()}, result.ChunkSize, time.Hour)
			w.Add([]byte("output"))
			w.Finish()
			return w.Err()
		},
	}
	for wrapper, wrap := range wrappers {
		for name, work := range during {
			t.Run(wrapper+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					server := newTimedStore(timeout)
					store, err := wrap(t, server)
					require.NoError(t, err)
					g := guardOn(t, store)
					_, err = idem.Do(t.Context(), g, order, pay, func(ctx context.Context, a *idem.Attempt) (int, error) {
						time.Sleep(g.Policy().Lease/3 - time.Millisecond) // the worst moment: a renewal is about to be due
						server.failFor(outage)
						return 0, work(ctx, store, a)
					})
					require.NoError(t, err)
					require.Equal(t, idem.Completed, stored(t, store).State)
				})
			})
		}
	}
}

// cutOff is how a session ends that the server still keeps.
type cutOff struct{ takeover time.Time }

func (cutOff) Error() string         { return "cut off" }
func (c cutOff) Takeover() time.Time { return c.takeover }

func TestLosingTellsEarliestTakeover(t *testing.T) {
	t.Parallel()
	const lease = 12 * time.Second
	type endSession = context.CancelCauseFunc
	for name, tt := range map[string]struct {
		fault               func(*testing.T, *timedStore, endSession)
		cancelled, takeover time.Duration
	}{
		"session": {func(_ *testing.T, _ *timedStore, end endSession) {
			end(cutOff{time.Now().Add(3 * time.Second)})
		}, 0, 3 * time.Second},
		"session that outlasts the lease": {func(_ *testing.T, _ *timedStore, end endSession) {
			end(cutOff{time.Now().Add(time.Hour)})
		}, 0, lease},
		"expired session": {func(_ *testing.T, _ *timedStore, end endSession) { end(io.EOF) }, 0, 0},
		"lease":           {func(_ *testing.T, s *timedStore, _ endSession) { s.failFor(lease) }, 11 * time.Second, lease},
		"renewal that overruns": {func(_ *testing.T, s *timedStore, _ endSession) {
			s.overrun.Store(int64(7*time.Second + lease/24))
		}, 11*time.Second + lease/48, lease},
		"removed record": {func(t *testing.T, s *timedStore, _ endSession) {
			require.NoError(t, s.Delete(t.Context(), order, stored(t, s).Version))
		}, lease / 3, lease / 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, began, takeovers := newTimedStore(0), time.Now(), make(chan time.Time, 4)
				session, end := context.WithCancelCause(t.Context())
				defer end(nil)
				store.session = session
				g := guardOn(t, store, idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: lease}))
				_, err := idem.Do(t.Context(), g, order, pay, func(ctx context.Context, _ *idem.Attempt) (int, error) {
					tt.fault(t, store, end)
					<-ctx.Done()
					require.Equal(t, tt.cancelled, time.Since(began))
					require.Equal(t, tt.takeover, (<-takeovers).Sub(began))
					time.Sleep(time.Second)
					return 0, context.Cause(ctx)
				}, private.With(private.Rules{Losing: func(takeover time.Time) { takeovers <- takeover }}))
				require.ErrorIs(t, err, idem.ErrLeaseLost)
			})
		})
	}
}
