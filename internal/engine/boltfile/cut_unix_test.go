//go:build unix

package boltfile

import (
	"errors"
	"math"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// With its old freelist bbolt would allocate pages that were cut off, and the page of the new list.
func TestStaleFreelistIsDetected(t *testing.T) {
	t.Parallel()
	name, nothing := []byte("b"), func(*bolt.Tx) error { return nil }
	f, err := Open(t.Context(), filepath.Join(t.TempDir(), "x.db"), Config{Scratch: true, Create: nothing, Accept: nothing})
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	require.NoError(t, errors.Join(
		f.Update(true, func(tx *bolt.Tx) error {
			b, err := tx.CreateBucket(name)
			if err != nil {
				return err
			}
			return b.Put(name, make([]byte, 1<<20))
		}, func() {}),
		f.Update(true, func(tx *bolt.Tx) error { return tx.DeleteBucket(name) }, func() {}),
		f.Update(true, func(tx *bolt.Tx) error { _, err := tx.CreateBucket(name); return err }, func() {}),
		f.releaseFreePages(false),
	))
	meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
	require.NoError(t, err)
	require.NoError(t, pagewalk.Cut(f.handle, meta, func(uint64) {}))

	require.ErrorIs(t, f.read(f.checkFreelist), errStaleFreelist)
	require.NoError(t, f.rereadFreelist())
}
