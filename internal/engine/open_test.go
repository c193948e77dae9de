package engine

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

// TestNoSpaceForTakeover has an opening find no space for the commit that flushes and releases the log.
func TestNoSpaceForTakeover(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: inLog.hooks()})
	require.NoError(t, err)
	inLog.fill(t, db, 1, time.Now().Add(time.Hour))
	db.w.Health.Poison(storage.ErrClosed) // as if it was killed
	_ = db.Close()

	db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: Hooks{Commit: func(func() error) error {
		return boltfile.ErrNoSpace
	}}})
	require.NoError(t, err)
	require.NoError(t, get(t, db, "k00000"))
	require.NoError(t, db.Close())
	require.FileExists(t, path+wal.Suffix)

	db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	require.NoError(t, get(t, db, "k00000"))
	require.NoError(t, db.Close())
}

// TestVersionsOfLostLog gives up a log. The versions that it has given are fencing numbers somewhere, and must not be given again.
func TestVersionsOfLostLog(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	apply := func(db *DB) uint64 {
		version, _, err := db.Apply(t.Context(), Op{Key: []byte("key"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
		return version
	}
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: inLog.hooks()})
	require.NoError(t, err)
	lost := apply(db)
	db.w.Health.Poison(storage.ErrClosed) // as if it was killed
	_ = db.Close()
	require.NoError(t, os.Remove(path+wal.Suffix))

	db, err = Open(t.Context(), path, Config{Visitor: true, GiveUpLog: true})
	require.NoError(t, err)
	require.NoError(t, db.Close())
	db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	next := apply(db)
	require.Greater(t, next, lost)
	require.Less(t, next, uint64(2*format.LostVersions), "nearly all of them are left")
	require.NoError(t, db.Close())
}

// TestLostLogComesBack gives up a log that is found again later. Nobody may be told by then what only it had.
func TestLostLogComesBack(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Hooks: inLog.hooks()})
	require.NoError(t, err)
	for _, key := range []string{"a", "b", "c", "lost"} {
		require.NoError(t, db.Flush(t.Context())) // so that the log is not in its first segment
		_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
	}
	db.w.Health.Poison(storage.ErrClosed) // as if it was killed
	_ = db.Close()
	require.NoError(t, os.Rename(path+wal.Suffix, path+".away"))

	db, err = Open(t.Context(), path, Config{Visitor: true, GiveUpLog: true})
	require.NoError(t, err)
	require.NoError(t, db.Close())
	require.NoError(t, os.Rename(path+".away", path+wal.Suffix))
	db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16})
	require.NoError(t, err)
	require.NoError(t, get(t, db, "c"))
	require.ErrorIs(t, get(t, db, "lost"), errAbsent)
	require.NoError(t, db.Close())
}

// TestOpenRefusesDamage changes what an opening reads of a file. All of it must have an error that says what to think of the file.
func TestOpenRefusesDamage(t *testing.T) {
	t.Parallel()
	put := func(key, value string) func(*bolt.Tx) error {
		return func(tx *bolt.Tx) error {
			m, err := format.LoadMeta(checked.Root(tx))
			require.NoError(t, err)
			m.Set([]byte(key), []byte(value))
			return format.MetaMirror.Put(tx, format.KeyEntries, m.Encode())
		}
	}
	drop := func(buckets ...[]byte) func(*bolt.Tx) error {
		return func(tx *bolt.Tx) error {
			for _, name := range buckets {
				require.NoError(t, tx.DeleteBucket(name))
			}
			return nil
		}
	}
	tests := map[string]struct {
		damage func(*bolt.Tx) error
		want   error
	}{
		"another application's": {drop(format.BucketMeta, []byte("idem.meta.copy"), format.BucketTree), storage.ErrNotIdem},
		"without metadata":      {drop(format.BucketMeta, []byte("idem.meta.copy")), storage.ErrCorrupt},
		"without a format":      {put("format", ""), storage.ErrCorrupt},
		"of no format":          {put("format", "\x00\x00\x00\x00"), storage.ErrFormat},
		"of a later format":     {put("format", "\x00\x00\x00\x05"), storage.ErrFormat},
		"without an id":         {put("id", ""), storage.ErrCorrupt},
		"without a secret":      {put("secret", ""), storage.ErrCorrupt},
		"without a time":        {put("created", ""), storage.ErrCorrupt},
		"without a state":       {put("state", ""), storage.ErrCorrupt},
		"without items":         {drop(format.BucketTree), storage.ErrCorrupt},
		"without an index":      {drop(format.BucketExpiry), storage.ErrCorrupt},
		"with a damaged set of runs": {func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("idem.tables"))
			require.NoError(t, err)
			return b.Put([]byte("runs"), []byte("damaged"))
		}, storage.ErrCorrupt},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "idem.db")
			db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16})
			require.NoError(t, err)
			require.NoError(t, db.Close())
			file, err := bolt.Open(path, 0o600, nil)
			require.NoError(t, err)
			require.NoError(t, file.Update(tt.damage))
			require.NoError(t, file.Close())
			_, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16})
			require.ErrorIs(t, err, tt.want)
			require.False(t, boltfile.IsFault(err), "%v", err)
		})
	}
}
