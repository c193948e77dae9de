package periodic

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// callAt returns an hourly call that begins at an offset from now, after an optional change.
func callAt(t *testing.T, store idem.Store, offset time.Duration, change func(*Call, *period.Schedule)) *Call {
	t.Helper()
	c := &Call{Store: store, Turns: bulk.On(store), Job: "dump", Kind: kind.Run, Wait: idem.UntilDeadline}
	s := period.Schedule{Unit: period.Hour, Zone: period.ZoneAt(time.UTC)}
	if change != nil {
		change(c, &s)
	}
	var err error
	c.Period, err = s.Begin(t.Context(), time.Now().Add(offset))
	require.NoError(t, err)
	c.Scope, c.Retention = period.Scope(c.Job, c.Period.Name), c.Period.Retention
	require.NoError(t, c.openLocks())
	return c
}

func waiting(d time.Duration) func(*Call, *period.Schedule) {
	return func(c *Call, _ *period.Schedule) { c.Wait = d }
}

func TestTurnWaitsForAnotherPeriod(t *testing.T) {
	for _, tt := range []struct {
		name          string
		change        func(*Call, *period.Schedule)
		offset, lasts time.Duration // of the other call
		waits         bool
		failure       string
	}{
		{name: "earlier", offset: -time.Hour, lasts: time.Minute, waits: true},
		{name: "later", offset: time.Hour, lasts: time.Minute, waits: true},
		{name: "same period", lasts: time.Minute},
		{name: "another unit", change: func(_ *Call, s *period.Schedule) { s.Unit = period.Day }, offset: -time.Hour, lasts: time.Minute},
		{name: "another job", change: func(c *Call, _ *period.Schedule) { c.Job = "dump2" }, offset: -time.Hour, lasts: time.Minute},
		{name: "no wait", change: waiting(0), offset: -time.Hour, lasts: time.Minute, failure: "in progress elsewhere"},
		{name: "short wait", change: waiting(9 * time.Second), offset: -time.Hour, lasts: time.Minute, waits: true, failure: "in progress elsewhere"},
		{name: "period ends", change: waiting(5 * time.Hour), offset: -time.Hour, lasts: 2 * time.Hour, waits: true, failure: "the period ended"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := idem.NewMemoryStore(idem.MemoryConfig{})
				other, call := callAt(t, store, tt.offset, nil), callAt(t, store, 0, tt.change)
				require.NoError(t, other.await(t.Context()))
				defer other.release()
				defer time.AfterFunc(tt.lasts, other.release).Stop()
				noted := false
				call.Note = func(string) { noted = true }
				err := call.await(t.Context())
				require.Equal(t, tt.waits, noted)
				if tt.failure != "" {
					require.ErrorContains(t, err, tt.failure)
					return
				}
				require.NoError(t, err)
				defer call.release()
				require.Equal(t, tt.waits, other.held.Err() != nil, "whether the other call has ended")
			})
		})
	}
}

func TestTurnsThatStartTogether(t *testing.T) {
	for wait, want := range map[time.Duration]int32{idem.UntilDeadline: 8, 0: 1} {
		synctest.Test(t, func(t *testing.T) {
			store := slowCreates{idem.NewMemoryStore(idem.MemoryConfig{})}
			var calls sync.WaitGroup
			var running, ran atomic.Int32
			for hour := range time.Duration(8) {
				call := callAt(t, store, hour*time.Hour, waiting(wait))
				calls.Go(func() {
					if call.await(t.Context()) != nil {
						return
					}
					defer call.release()
					ran.Add(1)
					assert.EqualValues(t, 1, running.Add(1))
					time.Sleep(time.Minute)
					running.Add(-1)
				})
			}
			calls.Wait()
			require.Equal(t, want, ran.Load())
			for rec, err := range store.Scan(t.Context(), idem.Query{}) {
				require.NoError(t, err)
				t.Errorf("%s remains", rec.Key)
			}
		})
	}
}

// slowCreates makes calls that start together see each other only after they have announced themselves.
type slowCreates struct{ *idem.MemoryStore }

func (s slowCreates) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	time.Sleep(time.Millisecond)
	defer time.Sleep(time.Millisecond)
	return s.MemoryStore.Create(ctx, rec)
}

// otherHost is a store as seen by a call that takes every other call for dead.
type otherHost struct{ *idem.MemoryStore }

func (otherHost) Owner() string           { return "other" }
func (otherHost) Alive(owner string) bool { return owner == "other" }

func TestTurnOfCallTakenForDead(t *testing.T) {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	stalled, next := callAt(t, store, -time.Hour, nil), callAt(t, otherHost{store}, 0, waiting(0))
	require.NoError(t, stalled.await(t.Context()))
	defer stalled.release()
	require.NoError(t, stalled.confirm(t.Context()))
	require.NoError(t, next.await(t.Context()))
	defer next.release()
	require.ErrorContains(t, stalled.confirm(t.Context()), "a call of another period may be running")
}

func TestPeriodRenewer(t *testing.T) {
	for _, retention := range []time.Duration{0, time.Hour, 48 * time.Hour} {
		retaining := func(_ *Call, s *period.Schedule) { s.Retention = retention }
		synctest.Test(t, func(t *testing.T) {
			store := idem.NewMemoryStore(idem.MemoryConfig{})
			f, now := callAt(t, store, 0, retaining), idem.StoreNow(store)
			done, err := store.Create(t.Context(), idem.Record{
				Key: idem.Key{Scope: f.Scope, ID: "a"}, State: idem.Completed, Kind: kind.Run,
				CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(f.Retention),
			})
			require.NoError(t, err)
			time.Sleep(30 * time.Minute)
			o := startRenewer(t.Context(), callAt(t, store, 0, retaining))
			time.Sleep(100 * time.Hour)
			o.stop()
			require.NoError(t, o.confirm())
			done, err = store.Get(t.Context(), done.Key)
			require.NoError(t, err)

			time.Sleep(time.Until(done.ExpiresAt)) // as if the call were suspended
			require.ErrorContains(t, o.confirm(), "not renewed in time")
		})
	}
}

func TestTurnWaitsForTheItemOfADeadCall(t *testing.T) {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	dead, next := callAt(t, store, -time.Hour, nil), callAt(t, otherHost{store}, 0, waiting(0))
	require.NoError(t, dead.await(t.Context()))
	defer dead.release()
	_, err := store.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: dead.Scope, ID: "a"}, State: idem.Processing, Kind: kind.Run, Owner: "other#1",
		LeaseUntil: store.Now().Add(time.Minute), ExpiresAt: store.Now().Add(time.Hour),
	})
	require.NoError(t, err)
	require.ErrorContains(t, next.await(t.Context()), "in progress elsewhere")
}
