package shown_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// exitingOwner makes its last write after a record was read, and exits before its liveness is checked.
type exitingOwner struct {
	idem.Store
	lastWrite func()
}

func (exitingOwner) Owner() string { return "reader" }

func (s exitingOwner) Alive(string) bool {
	s.lastWrite()
	return false
}

func storeWithAttempt(t *testing.T) (idem.Store, idem.Record) {
	t.Helper()
	store, later := idem.NewMemoryStore(idem.MemoryConfig{}), time.Now().Add(time.Hour)
	rec, err := store.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "job", ID: "1"}, State: idem.Processing, Attempt: 1, Owner: "job", LeaseUntil: later, ExpiresAt: later,
	})
	require.NoError(t, err)
	return store, rec
}

func TestOwnerExitsWhileItsRecordIsJudged(t *testing.T) {
	t.Parallel()
	type write func(context.Context, idem.Store, idem.Record) error
	becomes := func(state idem.State) write {
		return func(ctx context.Context, s idem.Store, rec idem.Record) error {
			rec.State = state
			_, err := s.Swap(ctx, rec.Version, rec)
			return err
		}
	}
	readers := map[string]func(*testing.T, shown.Judge, idem.Record) (interrupted bool){
		"Look": func(t *testing.T, j shown.Judge, rec idem.Record) bool {
			found := j.Look(t.Context(), rec, nil)
			require.Equal(t, found.State == idem.Processing.String(), *found.OwnerAlive)
			require.NotEqual(t, found.LeftOpen(), *found.OwnerAlive)
			return found.State == idem.Interrupted.String()
		},
		"Summarize": func(t *testing.T, j shown.Judge, _ idem.Record) bool {
			sum := summary.New(j.Now(), 1, nil)
			for !sum.Done {
				require.NoError(t, sum.Read(t.Context(), j))
			}
			return sum.Attempts.Count > 0
		},
	}
	for name, tt := range map[string]struct {
		last        write
		interrupted bool
	}{
		"completed": {becomes(idem.Completed), false},
		"failed":    {becomes(idem.Failed), false},
		"released": {func(ctx context.Context, s idem.Store, rec idem.Record) error {
			return s.Delete(ctx, rec.Key, rec.Version)
		}, false},
		"interrupted":  {becomes(idem.Interrupted), true},
		"only renewed": {becomes(idem.Processing), true},
		"killed":       {func(context.Context, idem.Store, idem.Record) error { return nil }, true},
	} {
		for reader, read := range readers {
			t.Run(name+"/"+reader, func(t *testing.T) {
				store, rec := storeWithAttempt(t)
				lastWrite := sync.OnceFunc(func() { require.NoError(t, tt.last(t.Context(), store, rec)) })
				require.Equal(t, tt.interrupted, read(t, shown.NewJudge(exitingOwner{store, lastWrite}), rec))
			})
		}
	}
}

func TestAttemptStaysInterruptedIfTheSecondReadFails(t *testing.T) {
	t.Parallel()
	store, rec := storeWithAttempt(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	judge := shown.NewJudge(exitingOwner{store, cancel})
	require.Equal(t, idem.Interrupted.String(), judge.Look(ctx, rec, nil).State)
}

func TestAttemptThatExpiresWhileItIsJudgedWasNotReleased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, rec := storeWithAttempt(t)
		judge := shown.NewJudge(exitingOwner{store, func() { time.Sleep(2 * time.Hour) }})
		require.Equal(t, idem.Interrupted.String(), judge.Look(t.Context(), rec, nil).State)
	})
}
