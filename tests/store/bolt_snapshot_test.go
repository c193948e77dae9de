package store_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

// restore writes a snapshot to a file of its own, closes it and opens the file.
func restore(t *testing.T, made *idem.Snapshot, c idem.BoltConfig) *idem.BoltStore {
	t.Helper()
	path := faultPath(t)
	content, err := io.ReadAll(made)
	require.NoError(t, err)
	require.Len(t, content, int(made.Size))
	require.NoError(t, made.Close())
	require.NoError(t, os.WriteFile(path, content, 0o600))
	return openFault(t, path, c)
}

// TestSnapshotWhileWriting takes snapshots of a store whose journal is merged all the time. Each has what was acknowledged
// before, and is sound.
func TestSnapshotWhileWriting(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := openFault(t, faultPath(t), hook.WithJournal(idem.BoltConfig{}))
	var stop atomic.Bool
	var acknowledged [8]atomic.Int64
	var writers sync.WaitGroup
	for w := range acknowledged {
		writers.Go(func() {
			for i := int64(0); !stop.Load(); i++ {
				value := faultValue(int(i), 100+int(i%7)*300)
				if i%50 == 0 {
					value = faultValue(int(i), directBytes) // past the journal
				}
				_, err := s.Create(context.Background(), completed(fmt.Sprintf("w%d-%d", w, i), value))
				if err != nil {
					t.Error(err)
					return
				}
				acknowledged[w].Store(i + 1)
			}
		})
	}
	for acknowledged[0].Load() < 100 {
		time.Sleep(time.Millisecond)
	}
	for range 5 {
		var before [len(acknowledged)]int64
		for w := range acknowledged {
			before[w] = acknowledged[w].Load()
		}
		made, err := s.Snapshot(t.Context())
		require.NoError(t, err)
		restored := restore(t, made, idem.BoltConfig{})
		for w, n := range before {
			for i := range n {
				_, err := restored.Get(t.Context(), faultKey(fmt.Sprintf("w%d-%d", w, i)))
				require.NoError(t, err)
			}
		}
		require.NoError(t, restored.Close())
		requireSound(t, restored.Path())
	}
	stop.Store(true)
	writers.Wait()
	requireAlone(t, s)
}

// requireAlone requires that nothing but its journal is left beside a store.
func requireAlone(t *testing.T, s *idem.BoltStore) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Dir(s.Path()))
	require.NoError(t, err)
	for _, e := range entries {
		require.Contains(t, []string{"idem.db", "idem.db.journal"}, e.Name())
	}
}

// TestSnapshotIdentity: a snapshot is a store of its own, which never gives a version that the original may give, and is a
// snapshot until it is written to.
func TestSnapshotIdentity(t *testing.T) {
	t.Parallel()
	s := openFault(t, faultPath(t), hook.WithJournal(idem.BoltConfig{}))
	first, err := s.Create(t.Context(), completed("first", "v"))
	require.NoError(t, err)
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error { return tx.Bucket("orders").Put([]byte("1"), []byte("new")) }))
	made, err := s.Snapshot(t.Context())
	require.NoError(t, err)
	requireAlone(t, s)
	original, err := s.Info(t.Context())
	require.NoError(t, err)

	restored := restore(t, made, hook.WithJournal(idem.BoltConfig{}))
	info, err := restored.Info(t.Context())
	require.NoError(t, err)
	require.Equal(t, original.ID, info.SnapshotOf)
	require.WithinDuration(t, original.Now, info.SnapshotAt, time.Minute)
	require.NotEqual(t, original.ID, info.ID)
	require.Equal(t, s.Secret(), restored.Secret())
	require.Equal(t, os.FileMode(0o600), info.Mode)
	got, err := restored.Get(t.Context(), first.Key)
	require.NoError(t, err)
	require.Equal(t, first, got)
	require.NoError(t, restored.View(t.Context(), func(tx *idem.Tx) error {
		value, err := tx.Bucket("orders").Get([]byte("1"))
		require.Equal(t, "new", string(value))
		return err
	}))

	next, err := restored.Create(t.Context(), completed("second", "v"))
	require.NoError(t, err)
	require.Greater(t, next.Version, original.Version+1<<31)
	info, err = restored.Info(t.Context())
	require.NoError(t, err)
	require.Empty(t, info.SnapshotOf)
	require.Zero(t, info.SnapshotAt)

	// The journal of the original is not for the copy, although both were one.
	require.NoError(t, restored.Close())
	_, err = s.Create(t.Context(), completed("third", "v"))
	require.NoError(t, err)
	journal, err := os.ReadFile(s.Path() + ".journal")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(restored.Path()+".journal", journal, 0o600))
	_, err = idem.OpenBoltStore(t.Context(), restored.Path(), idem.BoltConfig{})
	require.ErrorIs(t, err, idem.ErrJournal)
}

// TestSnapshotOfReader copies what a killed service has left, in file and journal, without changing either.
func TestSnapshotOfReader(t *testing.T) {
	t.Parallel()
	s := openFault(t, faultPath(t), hook.WithJournal(idem.BoltConfig{}))
	for i := range 40 {
		_, err := s.Create(t.Context(), completed(fmt.Sprint(i), "v"))
		require.NoError(t, err)
	}
	path := faultPath(t)
	var left [2][]byte
	for i, suffix := range []string{"", ".journal"} {
		content, err := os.ReadFile(s.Path() + suffix)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path+suffix, content, 0o600))
		left[i] = content
	}
	reader := openFault(t, path, idem.BoltConfig{ReadOnly: true})
	made, err := reader.Snapshot(t.Context())
	require.NoError(t, err)
	require.NoError(t, reader.Close(), "a snapshot outlives its store")
	restored := restore(t, made, idem.BoltConfig{})
	for i := range 40 {
		_, err := restored.Get(t.Context(), faultKey(fmt.Sprint(i)))
		require.NoError(t, err)
	}
	for i, suffix := range []string{"", ".journal"} {
		content, err := os.ReadFile(path + suffix)
		require.NoError(t, err)
		require.Equal(t, left[i], content)
	}
}

// TestSnapshotGivenUp: a caller who gives up leaves nothing, and the store goes on.
func TestSnapshotGivenUp(t *testing.T) {
	t.Parallel()
	s := openFault(t, faultPath(t), hook.WithJournal(idem.BoltConfig{}))
	_, err := s.Create(t.Context(), completed("a", "v"))
	require.NoError(t, err)
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("given up"))
	_, err = s.Snapshot(ctx)
	require.ErrorIs(t, err, context.Canceled)
	requireAlone(t, s)
	_, err = s.Create(t.Context(), completed("b", "v"))
	require.NoError(t, err)
}

// TestSkipVersions: versions go on above a number, also after the store was closed without any other change.
func TestSkipVersions(t *testing.T) {
	t.Parallel()
	path := faultPath(t)
	s := openFault(t, path, idem.BoltConfig{})
	require.NoError(t, s.SkipVersions(t.Context(), 1000))
	require.NoError(t, s.SkipVersions(t.Context(), 10))
	require.ErrorIs(t, s.SkipVersions(t.Context(), math.MaxUint64), idem.ErrInvalidInput, "the next version would be 0")
	require.NoError(t, s.Close())
	for i, c := range []idem.BoltConfig{{}, hook.WithJournal(idem.BoltConfig{})} {
		s = openFault(t, path, c)
		rec, err := s.Create(t.Context(), completed(fmt.Sprint(i), "v"))
		require.NoError(t, err)
		require.Greater(t, rec.Version, uint64(1000*(i+1)))
		require.NoError(t, s.SkipVersions(t.Context(), 2000))
		rec, err = s.Create(t.Context(), completed(fmt.Sprint(i, "next"), "v"))
		require.NoError(t, err)
		require.Greater(t, rec.Version, uint64(2000))
		require.NoError(t, s.Close())
		requireSound(t, path)
	}
}
