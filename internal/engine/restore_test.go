package engine

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/storage"
)

func openJournaled(t *testing.T, path string, wall func() time.Time) *DB {
	t.Helper()
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: Hooks{LogAfter: -1, Wall: wall}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func putNew(t *testing.T, db *DB, key string) uint64 {
	t.Helper()
	version, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(50, 7), Expires: db.Clock().Now().Add(time.Hour), If: Absent()})
	require.NoError(t, err)
	return version
}

func snapshotBytes(t *testing.T, db *DB) []byte {
	t.Helper()
	made, err := db.Snapshot(t.Context())
	require.NoError(t, err)
	content, err := io.ReadAll(made)
	require.NoError(t, err)
	require.NoError(t, made.Close())
	return content
}

// asKilled copies a store's directory, and returns the store's path in the copy.
func asKilled(t *testing.T, path string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Dir(path))))
	return filepath.Join(dir, filepath.Base(path))
}

// keysAt concatenates the keys of a store.
func keysAt(t *testing.T, path string, readOnly bool) (keys string) {
	t.Helper()
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, ReadOnly: readOnly})
	require.NoError(t, err)
	require.NoError(t, db.Scan(t.Context(), nil, nil, func(key, _, _ []byte) bool { keys += string(key); return true }))
	require.NoError(t, db.Close())
	return keys
}

// pendingRestore has a snapshot with the key a, and a killed store whose journal has a and b.
func pendingRestore(t *testing.T) backup.Restore {
	t.Helper()
	db, from := openJournaled(t, filepath.Join(t.TempDir(), "idem.db"), nil), filepath.Join(t.TempDir(), "backup.db")
	putNew(t, db, "a")
	require.NoError(t, os.WriteFile(from, snapshotBytes(t, db), 0o600))
	putNew(t, db, "b")
	return backup.Restore{From: from, To: asKilled(t, db.w.Path)}
}

func TestRestoreKilledAtEachStep(t *testing.T) {
	t.Parallel()
	r := pendingRestore(t)
	var seen []string
	r.Step = func() {
		left := asKilled(t, r.To)
		keys := keysAt(t, left, true)
		seen = append(seen, keys)
		db := openJournaled(t, left, nil)
		putNew(t, db, "c")
		require.Equal(t, keys+"c", keysAt(t, asKilled(t, left), false))

		again := backup.Restore{From: r.From, To: asKilled(t, r.To)}
		_, err := again.Run(t.Context())
		require.NoError(t, err)
		require.Equal(t, "a", keysAt(t, again.To, false))
	}
	kept, err := r.Run(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"ab", "ab", "ab", "a"}, seen)
	require.NoFileExists(t, r.To+".journal")

	_, err = backup.Restore{From: kept[0], To: r.To}.Run(t.Context())
	require.NoError(t, err)
	require.Equal(t, "ab", keysAt(t, r.To, false), "restoring what was set aside undoes it")
}

// A process gets the file only once it is the new one, and its journal is not mistaken for the old one.
func TestRestoreWithWaiter(t *testing.T) {
	t.Parallel()
	r, left := pendingRestore(t), 4
	var waiter *DB
	r.Step = func() {
		if left--; left > 0 {
			_, err := Open(t.Context(), r.To, Config{ReadOnly: true})
			require.ErrorIs(t, err, ErrLocked)
			return
		}
		waiter = openJournaled(t, r.To, nil)
		putNew(t, waiter, "c")
	}
	_, err := r.Run(t.Context())
	require.NoError(t, err)
	_, err = r.Run(t.Context())
	require.ErrorIs(t, err, ErrLocked)
	putNew(t, waiter, "d")
	require.Equal(t, "acd", keysAt(t, asKilled(t, r.To), false))
}

// A claim that is committed after the caller has looked for running jobs must not be lost.
func TestRestoreAfterLaterCommit(t *testing.T) {
	t.Parallel()
	for name, logAfter := range map[string]int{"in the journal": -1, "in the file": 0} {
		r := pendingRestore(t)
		db, err := Open(t.Context(), r.To, Config{SegmentBytes: 1 << 16, Hooks: Hooks{LogAfter: logAfter}})
		require.NoError(t, err)
		putNew(t, db, "c")
		r.Stamp = backup.Stamp(r.To)
		putNew(t, db, "d")
		r.To = asKilled(t, r.To)
		require.NoError(t, db.Close())
		_, err = r.Run(t.Context())
		require.ErrorIs(t, err, ErrLocked, name)

		r.Stamp = backup.Stamp(r.To)
		require.Equal(t, "abcd", keysAt(t, r.To, true))
		_, err = r.Run(t.Context())
		require.NoError(t, err, name)
	}
}

func TestRestoreOverRemains(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(string) error{
		"missing": os.Remove,
		"empty":   func(path string) error { return os.Truncate(path, 0) },
		"zeroed":  func(path string) error { return os.WriteFile(path, make([]byte, 1<<16), 0o600) },
	} {
		for _, suffix := range []string{"", ".journal"} {
			r := pendingRestore(t)
			require.NoError(t, harm(r.To+suffix))
			_, err := r.Run(t.Context())
			require.NoError(t, err, name+suffix)
			require.Equal(t, "a", keysAt(t, r.To, false))
		}
	}
}

func TestRestoreSparesStoreCreatedMeanwhile(t *testing.T) {
	t.Parallel()
	r := pendingRestore(t)
	other, err := os.ReadFile(r.From)
	require.NoError(t, err)
	r.To = filepath.Join(t.TempDir(), "idem.db")
	r.Step = func() { require.NoError(t, os.WriteFile(r.To, other, 0o600)) }
	_, err = r.Run(t.Context())
	require.ErrorIs(t, err, ErrLocked)
	now, err := os.ReadFile(r.To)
	require.NoError(t, err)
	require.Equal(t, other, now)
}

func TestSnapshotRejectsCorruption(t *testing.T) {
	t.Parallel()
	path := pendingRestore(t).From
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(content, bytes.Repeat([]byte{7}, 20), make([]byte, 20)), 0o600))
	db := openJournaled(t, path, nil)
	_, err = db.Snapshot(t.Context())
	require.ErrorIs(t, err, storage.ErrCorrupt)
	require.NoError(t, db.w.Health.Ready())
}

func TestVersionsAfterPlainCopies(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(pendingRestore(t).From)
	require.NoError(t, err)
	now, last := time.Now(), uint64(0)
	restore := func(dir string, wall time.Time) {
		path := filepath.Join(dir, "idem.db")
		require.NoError(t, os.WriteFile(path, content, 0o600))
		db := openJournaled(t, path, func() time.Time { return wall })
		require.NoError(t, db.pipeline.finalCommit()) // which issues no version
		require.NoError(t, db.Close())
		db = openJournaled(t, path, func() time.Time { return wall })
		require.Greater(t, putNew(t, db, "x"), last, wall)
		last = putNew(t, db, "y")
		require.Less(t, last, uint64(1<<52))
		require.NoError(t, db.Close())
	}
	restore(t.TempDir(), now.Add(time.Minute))
	now = now.Add(2 * time.Minute)
	dir := t.TempDir() // another disk
	for _, wall := range []time.Time{now, now, time.Unix(1, 0), time.Unix(1, 0), now.AddDate(10, 0, 0), now.AddDate(200, 0, 0), now} {
		restore(dir, wall)
	}
}
