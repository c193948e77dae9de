package boltfile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
)

// TestMemoryOfReaders: who reads all of a file and goes does not have all of it in memory.
func TestMemoryOfReaders(t *testing.T) {
	t.Parallel()
	const values, size = 256, 64 << 10
	path, c := newPath(t), config()
	f := open(t, path, c)
	require.NoError(t, f.Update(true, func(tx *bolt.Tx) error {
		for i := range values {
			if err := tx.Bucket(bucket).Put(fmt.Appendf(nil, "%03d", i), make([]byte, size)); err != nil {
				return err
			}
		}
		return nil
	}, ignore))
	require.NoError(t, f.Close())
	c.ReadOnly = true
	f, sum := open(t, path, c), 0
	for i := range values {
		require.NoError(t, f.View(func(tx *bolt.Tx) error {
			for _, b := range tx.Bucket(bucket).Get(fmt.Appendf(nil, "%03d", i)) {
				sum += int(b)
			}
			return nil
		}))
	}
	require.Zero(t, sum)
	require.Less(t, resident(t, path), values*size/4>>10)
}

// resident returns how many KiB of a mapped file are in the memory of this process.
func resident(t *testing.T, path string) (kib int) {
	t.Helper()
	resolved, err := filepath.EvalSymlinks(path) // /proc shows resolved paths
	require.NoError(t, err)
	maps, err := os.ReadFile("/proc/self/smaps")
	require.NoError(t, err)
	_, of, found := strings.Cut(string(maps), resolved)
	require.True(t, found, "the file is not mapped")
	_, size, _ := strings.Cut(of, "Rss:")
	_, err = fmt.Sscan(size, &kib)
	require.NoError(t, err)
	return kib
}
