package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/lock"
)

// takeStoreErrors empties the log, and returns the errors of its EventStoreError events.
func (l *eventLog) takeStoreErrors() (errs []error) {
	for _, e := range l.take() {
		if e.Kind == idem.EventStoreError {
			errs = append(errs, e.Err)
		}
	}
	return errs
}

func TestRenewalBesideAnotherWriterStillReplays(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		meanwhile func(context.Context, idem.Store, idem.Record) error
		removed   bool
	}{
		"nobody writes": {meanwhile: func(context.Context, idem.Store, idem.Record) error { return nil }},
		"the record is rewritten": {meanwhile: func(ctx context.Context, s idem.Store, rec idem.Record) error {
			_, err := s.Swap(ctx, rec.Version, rec)
			return err
		}},
		"the record is removed": {removed: true, meanwhile: func(ctx context.Context, s idem.Store, rec idem.Record) error {
			return s.Delete(ctx, rec.Key, rec.Version)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, log := newHookStore(), &eventLog{}
				found := planted(t, store, func(*idem.Record) {})
				store.onSwap = func(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
					if version == found.Version {
						require.NoError(t, c.meanwhile(ctx, store.MemoryStore, found))
					}
					return store.MemoryStore.Swap(ctx, version, rec)
				}
				g := guardOn(t, store, idem.WithRetention(month), idem.WithSlidingRetention(), idem.WithObserver(log.observe))

				res, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t))
				require.NoError(t, err)
				require.True(t, res.Replayed)
				require.Equal(t, 1, res.Value)
				require.Empty(t, log.takeStoreErrors())

				after, err := store.Get(t.Context(), listedKey)
				if c.removed {
					require.ErrorIs(t, err, idem.ErrNotFound)
					return
				}
				require.NoError(t, err)
				require.Equal(t, monthWithSlack, time.Until(after.ExpiresAt))
			})
		})
	}
}

func TestMismatchRenewsFinishedSteps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := memoryGuard(t, idem.WithRetention(month), idem.WithSlidingRetention(), idem.WithRerunOnChange())
		planted(t, g.Store(), func(r *idem.Record) {
			r.State, r.Resume, r.Value = idem.Interrupted, true, nil
			r.Steps = []idem.StepResult{{Name: "charge", Value: []byte("1")}}
		})
		_, err := idem.Do(t.Context(), g, listedKey, "other input", mustNotRun[int](t))
		require.ErrorIs(t, err, idem.ErrMismatch)
		rec := listedRecord(t, g)
		require.Equal(t, monthWithSlack, time.Until(rec.OrdinaryExpiry()))
	})
}

func TestRerunOnChangeRenewsNothing(t *testing.T) {
	t.Parallel()
	for name, imported := range map[string]bool{"own record": false, "imported record": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := memoryGuard(t, idem.WithRetention(time.Hour), idem.WithRerunOnChange())
				if imported {
					plantImportedResult(t, g)
				} else {
					_, err := idem.Do(t.Context(), g, listedKey, "input", returns(1, nil))
					require.NoError(t, err)
				}
				time.Sleep(59 * time.Minute)
				_, err := idem.Do(t.Context(), g, listedKey, "input", mustNotRun[int](t))
				require.NoError(t, err)

				time.Sleep(time.Minute)
				res, err := idem.Do(t.Context(), g, listedKey, "input", returns(2, nil))
				require.NoError(t, err)
				require.Equal(t, 2, res.Value, "the work is due again after the retention")
			})
		})
	}
}

// plantImportedResult stores an imported record of listedKey that replays 1 for an hour.
func plantImportedResult(t *testing.T, g *idem.Guard) {
	t.Helper()
	planted(t, g.Store(), func(r *idem.Record) {
		asImported(r)
		r.Value, r.ValueOmitted = []byte("1"), 0
	})
}

func TestRenewalGivesAnImportedRecordNoInput(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	plantImportedResult(t, g)
	_, err := idem.Do(t.Context(), g, listedKey, "first", mustNotRun[int](t), idem.WithSlidingRetention())
	require.NoError(t, err)
	res, err := idem.Do(t.Context(), g, listedKey, "second", mustNotRun[int](t), idem.WithRerunOnChange())
	require.NoError(t, err)
	require.Equal(t, 1, res.Value)
}

func TestRecordWithoutInputAdoptsNoneFromAnotherKind(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t, idem.WithRerunOnChange())
	_, err := idem.Do(t.Context(), g, listedKey, nil, returns(1, nil))
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, listedKey, "input", mustNotRun[int](t), idem.WithKind("report"), idem.WithRerunOnChange())
	require.ErrorIs(t, err, idem.ErrMismatch)
	res, err := idem.Do(t.Context(), g, listedKey, nil, mustNotRun[int](t))
	require.NoError(t, err)
	require.Equal(t, 1, res.Value)
}

func TestLockGetsNoSlack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keptFor := func(opts ...idem.Option) time.Duration {
			g := memoryGuard(t, opts...)
			locks, err := lock.New(g, listedKey.Scope)
			require.NoError(t, err)
			held, err := locks.TryLock(t.Context(), listedKey.ID)
			require.NoError(t, err)
			defer func() { require.NoError(t, held.Unlock(t.Context())) }()
			return time.Until(listedRecord(t, g).ExpiresAt)
		}
		require.Equal(t, keptFor(), keptFor(idem.WithSlidingRetention()))
	})
}

// soleSurvivorStore knows that every owner but its own has died.
type soleSurvivorStore struct{ *idem.MemoryStore }

func (soleSurvivorStore) Owner() string             { return "survivor" }
func (s soleSurvivorStore) Alive(owner string) bool { return owner == s.Owner() }

func TestRetryInheritsAnExtensionButNoLease(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ lease, left, want time.Duration }{
		"the lease still runs":           {lease: time.Hour, left: time.Hour + day, want: day},
		"the lease has ended":            {lease: -time.Hour, left: day - time.Hour, want: day},
		"extended, the lease still runs": {lease: time.Hour, left: month, want: month},
		"extended, the lease has ended":  {lease: -time.Hour, left: month, want: month},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := soleSurvivorStore{idem.NewMemoryStore(idem.MemoryConfig{})}
				g := guardOn(t, store, idem.WithRetention(day), idem.WithRecovery(idem.Rerun()))
				planted(t, store, func(r *idem.Record) {
					r.State, r.Owner, r.Value = idem.Processing, "killed", nil
					r.LeaseUntil, r.ExpiresAt = r.UpdatedAt.Add(c.lease), r.UpdatedAt.Add(c.left)
				})
				res, err := idem.Do(t.Context(), g, listedKey, nil, returns(2, nil))
				require.NoError(t, err)
				require.Equal(t, 2, res.Value)
				require.Equal(t, c.want, time.Until(listedRecord(t, g).ExpiresAt))
			})
		})
	}
}
