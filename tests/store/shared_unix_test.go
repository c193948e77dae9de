//go:build unix

package store_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

func openSharer(t *testing.T, path string, c idem.BoltConfig) *idem.TransientStore {
	t.Helper()
	c.KeepOpen = true
	s, err := idem.OpenTransient(t.Context(), path, c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

func sharedSetup(t *testing.T) (string, idem.BoltConfig) {
	t.Parallel()
	return filepath.Join(hook.MemoryDir(t), "idem.db"), hook.WithJournal(idem.BoltConfig{})
}

func createIDs(t *testing.T, s idem.Store, ids ...string) {
	t.Helper()
	for _, id := range ids {
		_, err := s.Create(t.Context(), completed(id, id))
		require.NoError(t, err)
	}
}

func requireIDs(t *testing.T, s idem.Store, ids ...string) {
	t.Helper()
	var found []string
	for rec, err := range s.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		found = append(found, rec.Key.ID)
	}
	require.Equal(t, ids, found)
}

func TestLastSharerRemovesTheJournal(t *testing.T) {
	path, c := sharedSetup(t)
	a, b := openSharer(t, path, c), openSharer(t, path, c)
	createIDs(t, a, "a")
	createIDs(t, b, "b")
	require.NoError(t, b.Close())
	require.FileExists(t, path+wal.Suffix)
	require.NoError(t, a.Close())
	require.NoFileExists(t, path+wal.Suffix)
	requireIDs(t, a, "a", "b")
}

func TestSharerSyncsWhatItReads(t *testing.T) {
	path, c := sharedSetup(t)
	withSync := func(sync func() error) *idem.TransientStore {
		hook.Of(&c).Tap = func(_ *bolt.DB, c *wal.Config) { c.Sync = func(*os.File) error { return sync() } }
		return openSharer(t, path, c)
	}
	syncs, during := 0, func() error { return nil }
	reader := withSync(func() error { syncs++; return nil })
	writer := withSync(func() error {
		fn := during
		during = func() error { return nil }
		return fn()
	})
	createIDs(t, writer, "a")
	createIDs(t, reader, "b")

	failure := errors.New("sync failed")
	during = func() error {
		before := syncs
		_, err := reader.Get(t.Context(), faultKey("c"))
		require.NoError(t, err)
		require.Greater(t, syncs, before)
		createIDs(t, reader, "d") // the writer holds no lock
		return failure
	}
	_, err := writer.Create(t.Context(), completed("c", ""))
	require.ErrorIs(t, err, failure)
	require.NoFileExists(t, path+wal.Suffix, "nothing may be appended behind a failed sync")
	requireIDs(t, writer, "a", "b", "c", "d")
}

func TestSharerDetectsACorruptBatch(t *testing.T) {
	path, c := sharedSetup(t)
	reader, writer := openSharer(t, path, c), openSharer(t, path, c)
	createIDs(t, reader, "a")
	createIDs(t, writer, "b", "c")
	sound, err := os.ReadFile(path + wal.Suffix)
	require.NoError(t, err)
	corrupt := append([]byte(nil), sound...)
	clear(corrupt[4096+512:][:512])
	require.NoError(t, os.WriteFile(path+wal.Suffix, corrupt, 0o600))
	_, err = reader.Get(t.Context(), faultKey("b"))
	require.ErrorIs(t, err, idem.ErrCorrupt)
	require.NoError(t, os.WriteFile(path+wal.Suffix, sound, 0o600))
	requireIDs(t, reader, "a", "b", "c")
}

func TestSharerFollowsAServiceAndARestore(t *testing.T) {
	path, c := sharedSetup(t)
	c.LockTimeout = -1
	s := openSharer(t, path, c)
	createIDs(t, s, "a")
	service := openFault(t, path, hook.WithJournal(idem.BoltConfig{}))
	createIDs(t, service, "b")
	_, err := s.Get(t.Context(), faultKey("b"))
	require.ErrorIs(t, err, idem.ErrLocked)
	require.NoError(t, idem.Internal.Engine(service).Shrink(t.Context(), func(int64, int64) {}))
	require.NoError(t, service.Close())
	createIDs(t, s, "c")
	_, err = backup.Restore{From: path, To: path + ".copy"}.Run(t.Context())
	require.NoError(t, err)
	createIDs(t, s, "d")
	_, err = backup.Restore{From: path + ".copy", To: path}.Run(t.Context())
	require.NoError(t, err)
	requireIDs(t, s, "a", "b", "c")
	createIDs(t, s, "d")
}

func TestSharerIgnoresAStepOfTheClock(t *testing.T) {
	path, c := sharedSetup(t)
	var step atomic.Int64
	hook.Of(&c).Wall = func() time.Time { return time.Now().Add(time.Duration(step.Load())) }
	s := openSharer(t, path, c)
	createIDs(t, s, "a")
	step.Store(int64(400 * 24 * time.Hour))
	createIDs(t, s, "b")
	requireIDs(t, openSharer(t, path, c), "a", "b")
}

func TestSharersRemoveExpiredRecords(t *testing.T) {
	path, c := sharedSetup(t)
	s := openSharer(t, path, c)
	for i := range 1000 {
		rec := completed(fmt.Sprint(i), "")
		rec.ExpiresAt = rec.CreatedAt.Add(-time.Hour)
		_, err := s.Create(t.Context(), rec)
		require.NoError(t, err)
	}
	left := 0
	for _, err := range s.Scan(t.Context(), idem.Query{Expired: true}) {
		require.NoError(t, err)
		left++
	}
	require.Less(t, left, 300)
}

func TestReplaysAreCountedWithoutACommit(t *testing.T) {
	path, _ := sharedSetup(t)
	commits := 0
	c := hook.With(idem.BoltConfig{}, engine.Hooks{Commit: func(next func() error) error { commits++; return next() }})
	writer := openSharer(t, path, c)
	createIDs(t, writer, "a")
	replay := func() {
		s, before := openSharer(t, path, c), commits
		s.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: faultKey("a"), Count: 1})
		require.NoError(t, s.Close())
		require.Equal(t, before, commits)
	}
	requireReplays := func(path string, want uint64) {
		t.Helper()
		rec, err := openSharer(t, path, c).Get(t.Context(), faultKey("a"))
		require.NoError(t, err)
		require.Equal(t, want, rec.Replays)
	}
	replay()
	replay()
	requireReplays(path, 2)
	createIDs(t, writer, "b")
	replay()
	requireReplays(path, 3)

	require.NoError(t, writer.Use(t.Context(), func(s *idem.BoltStore) error {
		snapshot, err := idem.Internal.Engine(s).Snapshot(t.Context())
		require.NoError(t, err)
		f, err := os.Create(path + ".copy")
		require.NoError(t, err)
		_, err = f.ReadFrom(snapshot)
		return errors.Join(err, f.Close(), snapshot.Close(), idem.Internal.Engine(s).Shrink(t.Context(), func(int64, int64) {}))
	}))
	requireReplays(path, 3)
	requireReplays(path+".copy", 3)
}

func TestUseTakesOverTheKeptOpening(t *testing.T) {
	path, c := sharedSetup(t)
	openings := 0
	s := openSharer(t, path, hook.With(idem.BoltConfig{}, engine.Hooks{Tap: func(*bolt.DB, *wal.Config) { openings++ }}))
	createIDs(t, s, "a")
	c.LockTimeout = -1
	other := openSharer(t, path, c)
	other.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: faultKey("a"), Count: 1})
	require.NoError(t, other.Flush(t.Context()))
	before := openings
	require.NoError(t, s.Use(t.Context(), func(file *idem.BoltStore) error {
		_, err := other.Create(t.Context(), completed("locked out", ""))
		require.ErrorIs(t, err, idem.ErrLocked)
		createIDs(t, file, "b")
		return nil
	}))
	require.Equal(t, before, openings)
	rec, err := other.Get(t.Context(), faultKey("a"))
	require.NoError(t, err)
	require.EqualValues(t, 1, rec.Replays)

	createIDs(t, s, "c")
	createIDs(t, other, "d")
	require.NoError(t, s.Use(t.Context(), func(file *idem.BoltStore) error { requireIDs(t, file, "a", "b", "c", "d"); return nil }))
}

func TestLockedOpenSuggestsOpenShared(t *testing.T) {
	path, c := sharedSetup(t)
	openFault(t, path, c)
	_, err := idem.Open(path, idem.WithBolt(idem.BoltConfig{LockTimeout: -1}))
	var locked *idem.LockedError
	require.ErrorAs(t, err, &locked)
	locked.PID = 0 // as for another process
	require.ErrorContains(t, locked, "idem.OpenShared")
	require.ErrorContains(t, locked, "outboxes need idem.Open")
}
