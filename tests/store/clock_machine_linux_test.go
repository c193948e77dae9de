package store_test

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// steppedFile is a file on a machine whose wall clock can be set.
type steppedFile struct {
	path string
	off  atomic.Int64
}

func (f *steppedFile) step(d time.Duration) { f.off.Add(int64(d)) }

func (f *steppedFile) config() idem.BoltConfig {
	return hook.With(idem.BoltConfig{}, engine.Hooks{Wall: func() time.Time { return time.Now().Add(time.Duration(f.off.Load())) }})
}

// open returns a store as another process would have it, and as a service that comes
// to own the file would.
func (f *steppedFile) open(t *testing.T) *idem.TransientStore {
	t.Helper()
	s, err := idem.OpenTransient(t.Context(), f.path, f.config())
	require.NoError(t, err)
	return s
}

func (f *steppedFile) openService(t *testing.T) *idem.BoltStore {
	t.Helper()
	s, err := idem.OpenBoltStore(t.Context(), f.path, f.config())
	require.NoError(t, err)
	return s
}

func onSteppedFile(t *testing.T, test func(t *testing.T, f *steppedFile)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, &steppedFile{path: filepath.Join(t.TempDir(), "idem.db")}) })
}

// claim is what a process leaves that is at work and gives no further sign of life.
func claim(t *testing.T, s *idem.TransientStore, id string, lease, retention time.Duration) idem.Record {
	t.Helper()
	now := idem.StoreNow(s)
	rec, err := s.Create(t.Context(), idem.Record{
		Key: faultKey(id), State: idem.Processing, Attempt: 1, Owner: s.Owner() + "#0000000000000001",
		CreatedAt: now, StartedAt: now, UpdatedAt: now, LeaseUntil: now.Add(lease), ExpiresAt: now.Add(lease + retention),
	})
	require.NoError(t, err)
	return rec
}

// look asks whether the attempt may still run, of a store opened now: the record must
// be there to tell.
func look(t *testing.T, s idem.Store, id string) bool {
	t.Helper()
	rec, err := s.Get(t.Context(), faultKey(id))
	require.NoError(t, err)
	return idem.Running(s, rec)
}

// TestLeaseLastsAsLongAsItSays: whatever the clock is set to, an owner that is alive
// has its key until its lease has passed, and not for longer. The time before a step back does not count.
func TestLeaseLastsAsLongAsItSays(t *testing.T) {
	t.Parallel()
	const lease, retention = 30 * time.Second, 24 * time.Hour
	tests := map[string][]time.Duration{
		"the clock is right":        {},
		"ahead within the lease":    {20 * time.Second},
		"ahead beyond the lease":    {time.Hour},
		"ahead beyond retention":    {48 * time.Hour},
		"ahead ten years":           {10 * 365 * 24 * time.Hour},
		"ahead again and again":     {time.Minute, time.Hour, time.Second, 72 * time.Hour},
		"ahead and back":            {time.Hour, -time.Hour},
		"back and ahead":            {-time.Hour, time.Hour},
		"back":                      {-time.Hour},
		"back to 1970 and to right": {-20 * 365 * 24 * time.Hour, 20 * 365 * 24 * time.Hour},
	}
	for name, steps := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onSteppedFile(t, func(t *testing.T, f *steppedFile) {
				owner := f.open(t)
				claim(t, owner, "k", lease, retention)
				began := time.Now()
				for i, d := range steps {
					time.Sleep(time.Second)
					if f.step(d); d < 0 {
						began = began.Add(time.Second)
					}
					require.True(t, look(t, f.open(t), "k"), "after step %d, from outside", i)
					require.True(t, look(t, owner, "k"), "after step %d, from the owner's process", i)
					keep(t, f.open(t), string(rune('a'+i)), time.Hour) // which brings the step into the file
					_, err := f.open(t).Expire(t.Context(), 100)
					require.NoError(t, err)
				}
				time.Sleep(lease - time.Since(began) - time.Millisecond)
				require.True(t, look(t, f.open(t), "k"), "until the lease has passed")
				service := f.openService(t)
				require.True(t, look(t, service, "k"), "a service that opens the file sees the same")
				require.NoError(t, service.Close())
				time.Sleep(time.Millisecond + 10*time.Microsecond)
				rec, err := f.open(t).Get(t.Context(), faultKey("k"))
				if err == nil {
					require.False(t, idem.Running(f.open(t), rec), "and not for longer")
				} else {
					require.ErrorIs(t, err, idem.ErrNotFound, "its retention was over with the step")
				}
			})
		})
	}
}

// TestClockAheadForAMoment: who has read the file while the clock was wrong judges the
// leases that are written later by the right time.
func TestClockAheadForAMoment(t *testing.T) {
	t.Parallel()
	onSteppedFile(t, func(t *testing.T, f *steppedFile) {
		reader, owner := f.open(t), f.open(t)
		f.step(5 * time.Minute)
		_, _ = reader.Get(t.Context(), faultKey("other")) // there is none
		f.step(-5 * time.Minute)
		time.Sleep(10 * time.Minute)
		claim(t, owner, "k", 30*time.Second, time.Hour)
		time.Sleep(time.Second)
		require.True(t, look(t, reader, "k"))
	})
}

// TestShortStepAndRenewal: a lease that was renewed after a clock was put right lasts as
// long as it says, or longer, never shorter.
func TestShortStepAndRenewal(t *testing.T) {
	t.Parallel()
	onSteppedFile(t, func(t *testing.T, f *steppedFile) {
		const lease, ahead = 30 * time.Second, 19500 * time.Millisecond
		owner := f.open(t)
		rec := claim(t, owner, "k", lease, time.Hour)
		time.Sleep(100 * time.Millisecond)
		f.step(ahead)
		keep(t, f.open(t), "a", time.Hour)
		f.step(-ahead)
		time.Sleep(lease/3 - 100*time.Millisecond)
		now := idem.StoreNow(owner) // as a renewal does
		rec.UpdatedAt, rec.LeaseUntil = now, now.Add(lease)
		_, err := owner.Swap(t.Context(), rec.Version, rec)
		require.NoError(t, err)
		time.Sleep(lease - time.Second)
		require.True(t, look(t, f.open(t), "k"))
		time.Sleep(ahead + 2*time.Second)
		require.False(t, look(t, f.open(t), "k"))
	})
}

// TestWaiterDuringAStep: who waits for the key while the clock is set goes on waiting,
// and the function of the living owner runs once.
func TestWaiterDuringAStep(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for _, step := range []time.Duration{time.Minute, 48 * time.Hour, -time.Hour} {
		onSteppedFile(t, func(t *testing.T, f *steppedFile) {
			policy := idem.WithPolicy(idem.Policy{Retention: 24 * time.Hour, Lease: 30 * time.Second, OnInterrupted: idem.Rerun()})
			runs := 0
			work := func(context.Context, *idem.Attempt) (int, error) {
				runs++
				time.Sleep(5 * time.Minute)
				return runs, nil
			}
			done := make(chan int, 2)
			for i := range 2 {
				g, err := idem.New(f.open(t), policy)
				require.NoError(t, err)
				go func() {
					time.Sleep(time.Duration(i) * time.Second)
					res, err := idem.Do(context.Background(), g, faultKey("k"), nil, work, idem.WithWait(idem.UntilDeadline))
					if err != nil {
						t.Error(err)
					}
					done <- res.Value
				}()
			}
			for range 4 {
				time.Sleep(time.Minute + 7*time.Second)
				f.step(step)
			}
			require.Equal(t, 1, <-done)
			require.Equal(t, 1, <-done)
		})
	}
}

// TestTimeGoesOnAfterTheClockWasSetBack, over many openings, for whoever opens.
func TestTimeGoesOnAfterTheClockWasSetBack(t *testing.T) {
	t.Parallel()
	for _, back := range []time.Duration{2 * time.Minute, time.Hour, 30 * 365 * 24 * time.Hour} {
		onSteppedFile(t, func(t *testing.T, f *steppedFile) {
			s := f.open(t)
			keep(t, s, "short", 10*time.Minute)
			keep(t, s, "long", time.Hour)
			f.step(-back)
			_, err := s.Expire(t.Context(), 100) // records the step, although nothing is due
			require.NoError(t, err)
			last := s.Now()
			for range 15 {
				time.Sleep(time.Minute)
				for _, store := range []*idem.TransientStore{s, f.open(t)} {
					require.WithinDuration(t, last.Add(time.Minute), store.Now(), 10*time.Microsecond)
				}
				require.False(t, s.Now().Before(last))
				last = s.Now()
			}
			require.False(t, isThere(t, f.open(t), idem.Key{Scope: "clock", ID: "short"}))
			require.True(t, isThere(t, f.open(t), idem.Key{Scope: "clock", ID: "long"}))
			service := f.openService(t)
			require.WithinDuration(t, last, service.Now(), 10*time.Microsecond)
			require.NoError(t, service.Close())
		})
	}
}
