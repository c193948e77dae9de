package each

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/internal/schedule"
)

// overtakenStore lets another process write just before its own first write.
type overtakenStore struct {
	*idem.MemoryStore
	overtake func()
}

func (s overtakenStore) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	s.overtake()
	return s.MemoryStore.Create(ctx, rec)
}

func (s overtakenStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	s.overtake()
	return s.MemoryStore.Swap(ctx, version, rec)
}

func TestMarkJudgesARecordThatChangesMeanwhile(t *testing.T) {
	t.Parallel()
	const (
		absent    = "absent"
		running   = "running"
		completed = "completed"
		retryable = "retryable"
	)
	now := time.Now()
	records := map[string]idem.Record{
		running:   {State: idem.Processing, LeaseUntil: now.Add(time.Hour)},
		completed: {State: idem.Completed},
		retryable: {State: idem.Interrupted, Resume: true},
	}
	for _, c := range []struct {
		pending       bool
		read, becomes string
		want          schedule.Status
		state         idem.State
	}{
		{false, absent, running, schedule.Interrupted, idem.Processing},
		{false, absent, retryable, schedule.Marked, idem.Completed},
		{false, retryable, running, schedule.Interrupted, idem.Processing},
		{false, retryable, completed, schedule.Skipped, idem.Completed},
		{false, completed, running, schedule.Interrupted, idem.Processing},
		{false, completed, retryable, schedule.Marked, idem.Completed},
		{false, completed, absent, schedule.Marked, idem.Completed},
		{true, completed, running, schedule.Interrupted, idem.Processing},
		{true, completed, completed, schedule.Marked, idem.Interrupted},
		{true, completed, retryable, schedule.Skipped, idem.Interrupted},
	} {
		store, key := idem.NewMemoryStore(idem.MemoryConfig{}), idem.Key{Scope: "s", ID: "item"}
		set := func(name string) {
			if old, err := store.Get(t.Context(), key); err == nil {
				require.NoError(t, store.Delete(t.Context(), key, old.Version))
			}
			if rec, ok := records[name]; ok {
				rec.Key, rec.Kind, rec.UpdatedAt, rec.ExpiresAt = key, runlog.Kind, now, now.Add(time.Hour)
				_, err := store.Create(t.Context(), rec)
				require.NoError(t, err)
			}
		}
		set(c.read)
		flags := &eachFlags{
			Flags:     job.Flags{Scope: key.Scope, Retention: 48 * time.Hour, RetentionSet: true}, // so a completed record is written too
			markFlags: markFlags{markDone: !c.pending, markPending: c.pending},
		}
		guard, err := idem.New(store, idem.WithKind(runlog.Kind))
		require.NoError(t, err)
		m, err := newMarker(t.Context(), flags, nil, predictor{guard, &flags.Flags})
		require.NoError(t, err)
		res, err := m.apply(overtakenStore{store, sync.OnceFunc(func() { set(c.becomes) })}, &markedItem{item: item{id: key.ID}})
		require.NoError(t, err, c)
		require.Equal(t, c.want, res.status, c)
		stored, err := store.Get(t.Context(), key)
		require.NoError(t, err, c)
		require.Equal(t, c.state, stored.State, c)
	}
}

// unreadableStore fails every read, and would accept any write.
type unreadableStore struct {
	*idem.MemoryStore
	err error
}

func (s unreadableStore) Get(context.Context, idem.Key) (idem.Record, error) {
	return idem.Record{}, s.err
}

func TestMarkWritesNothingOverAnUnreadableRecord(t *testing.T) {
	t.Parallel()
	m, err := newMarker(t.Context(), &eachFlags{Flags: job.Flags{Scope: "s", Retention: time.Hour}, markFlags: markFlags{markDone: true}}, nil, predictor{})
	require.NoError(t, err)
	store, it := idem.NewMemoryStore(idem.MemoryConfig{}), &markedItem{item: item{id: "item"}}

	res, err := m.apply(unreadableStore{store, idem.ErrCorrupt}, it)
	require.NoError(t, err, "the other items are still marked")
	require.Equal(t, schedule.Failed, res.status)
	_, err = m.apply(unreadableStore{store, idem.ErrLocked}, it)
	require.ErrorIs(t, err, idem.ErrLocked)
	_, err = store.Get(t.Context(), idem.Key{Scope: "s", ID: "item"})
	require.ErrorIs(t, err, idem.ErrNotFound)
}
