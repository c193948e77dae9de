package engine

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
)

// TestNotesOutliveFailedCommit: what a commit was to take along is the next one's, unless there is something newer by then.
func TestNotesOutliveFailedCommit(t *testing.T) {
	t.Parallel()
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	commit := func(outcome error) error {
		return db.w.Update(writer.Ordinary, func(*format.Tx) error {
			if outcome != nil {
				db.w.Note([]byte("b"), []byte("newer"))
			}
			return outcome
		}, nil)
	}
	db.w.Note([]byte("a"), []byte("old"))
	db.w.Note([]byte("b"), []byte("old"))
	errFails := errors.New("it fails")
	require.ErrorIs(t, commit(errFails), errFails)
	require.NoError(t, commit(nil))
	for name, want := range map[string]string{"a": "old", "b": "newer"} {
		_, will := db.w.Noted([]byte(name))
		require.False(t, will, "it is written")
		require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
			m, err := format.LoadMeta(checked.Root(tx))
			require.Equal(t, want, string(m[name]))
			return err
		}))
	}
	require.NoError(t, db.Close())
}

// TestCommitsOfShortUse counts the commits, each of which is a sync, of those who open a store for a moment.
func TestCommitsOfShortUse(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	commits := 0
	use := func(c Config, keys ...string) {
		commits = 0
		c.SegmentBytes, c.Hooks.Commit = 1<<16, func(next func() error) error { commits++; return next() }
		db, err := Open(t.Context(), path, c)
		require.NoError(t, err)
		for _, key := range keys {
			_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
			require.NoError(t, err)
		}
		require.NoError(t, db.Close())
	}
	use(Config{})
	require.Zero(t, commits, "there is nothing to say")
	use(Config{}, "a")
	require.Equal(t, 2, commits, "a service says until when it was up")
	use(Config{Visitor: true}, "b")
	require.Equal(t, 1, commits)
	late := &counter{}
	late.take.Keys = map[string][]byte{"a": []byte("1")}
	use(Config{Visitor: true, Counter: late})
	require.Zero(t, commits, "the counts go to the memo")
	require.False(t, late.Pending())
	use(Config{ReadOnly: true})
	require.Zero(t, commits)
}

// withoutSyncs is a Hooks.Tap for tests that do not depend on the disk.
func withoutSyncs(db *bolt.DB, _ *wal.Config) { db.NoSync = true }
