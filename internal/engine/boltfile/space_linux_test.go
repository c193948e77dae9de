package boltfile_test

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
)

// TestReserve: disk blocks are set aside behind the end of the file, as many as are wanted and not free within it, and not again for
// each commit.
func TestReserve(t *testing.T) {
	t.Parallel()
	const mb = 1 << 20
	probe, err := os.Create(newPath(t))
	require.NoError(t, err)
	defer probe.Close()
	if errors.Is(syscall.Fallocate(int(probe.Fd()), 0, 0, mb), errors.ErrUnsupported) {
		t.Skip("the file system cannot set blocks aside")
	}
	f := open(t, newPath(t), config())
	write(t, f, "v")
	allocated := func() int64 {
		info, err := f.Stat()
		require.NoError(t, err)
		return info.Sys().(*syscall.Stat_t).Blocks * 512
	}
	reserve := func(bytes int64) {
		require.NoError(t, f.Update(false, func(tx *bolt.Tx) error {
			require.NoError(t, f.Reserve(tx, bytes))
			return boltfile.ErrRollback
		}, ignore))
	}
	info, err := f.Stat()
	require.NoError(t, err)
	before := info.Size()
	reserve(mb)
	first := allocated()
	require.InDelta(t, before+2*mb+mb/2, first, mb/4, "twice what is added, and the room for removing")
	reserve(mb)
	reserve(mb / 2)
	require.Equal(t, first, allocated(), "there is enough")
	reserve(2 * mb)
	require.InDelta(t, first+2*mb, allocated(), mb/4)

	require.NoError(t, f.Update(false, func(tx *bolt.Tx) error { return tx.Bucket(bucket).Put([]byte("large"), make([]byte, 8*mb)) }, ignore))
	require.NoError(t, f.Update(false, func(tx *bolt.Tx) error { return tx.Bucket(bucket).Delete([]byte("large")) }, ignore))
	free := allocated()
	reserve(3 * mb)
	require.Equal(t, free, allocated(), "free pages will do")
}

// TestReserveAfterFailedCommit: new keys cannot count on free pages that a commit has failed to use.
// They can count on those that a reader has only withheld from it.
func TestReserveAfterFailedCommit(t *testing.T) {
	t.Parallel()
	const mb = 1 << 20
	const alone, withReader = false, true
	for name, tt := range map[string]struct {
		failures []bool
		want     error
	}{
		"alone":                     {[]bool{alone}, boltfile.ErrSizeLimit},
		"with a reader":             {[]bool{withReader}, nil},
		"alone, then with a reader": {[]bool{alone, withReader}, boltfile.ErrSizeLimit},
		"with a reader, then alone": {[]bool{withReader, alone}, boltfile.ErrSizeLimit},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var db *bolt.DB
			full, c := false, config()
			c.Limit = 7*mb + mb/4 // the reserve fits only into the free pages
			c.Tap = func(opened *bolt.DB) {
				db = opened
				onWrite(t, db, func(next pwrite, b []byte, off int64) (int, error) {
					if full {
						return 0, boltfile.ErrNoSpace
					}
					return next(b, off)
				})
			}
			f := open(t, newPath(t), c)
			change := func(fn func(*bolt.Bucket) error) {
				require.NoError(t, f.Update(false, func(tx *bolt.Tx) error { return fn(tx.Bucket(bucket)) }, ignore))
			}
			require.NoError(t, f.Update(false, func(tx *bolt.Tx) error {
				kept, err := tx.CreateBucket([]byte("kept"))
				require.NoError(t, err)
				return kept.Put([]byte("large"), make([]byte, 3*mb))
			}, ignore))

			for i, reads := range tt.failures {
				large := make([]byte, 3*mb-i*mb/16) // it fits into the gap of the one before
				change(func(b *bolt.Bucket) error { return b.Put([]byte("large"), large) })
				reader, err := db.Begin(false)
				require.NoError(t, err)
				change(func(b *bolt.Bucket) error { return b.Delete([]byte("large")) })
				if !reads {
					require.NoError(t, reader.Rollback())
				}
				full = true
				err = f.Update(false, put("failed"), ignore)
				full = false
				if reads {
					require.NoError(t, reader.Rollback())
				}
				require.ErrorIs(t, err, boltfile.ErrNoSpace)
			}
			require.ErrorIs(t, f.CheckRoom(), tt.want)
		})
	}
}
