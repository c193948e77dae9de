package boltfile_test

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/platform/disk"
)

var largeBytes = 1024 * os.Getpagesize()

// putLarge is the function of an Update that stores so much that removing it leaves a long list of free pages.
func putLarge(tx *bolt.Tx) error {
	return tx.Bucket(bucket).Put([]byte("large"), make([]byte, largeBytes))
}

func removeLarge(tx *bolt.Tx) error { return tx.Bucket(bucket).Delete([]byte("large")) }

// TestUsed: pages that are free again are not in use, however large the file stays.
func TestUsed(t *testing.T) {
	t.Parallel()
	f := open(t, newPath(t), config())
	write(t, f, "v")
	before := f.Used()
	require.Positive(t, before)
	require.NoError(t, f.Update(false, putLarge, ignore))
	require.InDelta(t, before+int64(largeBytes), f.Used(), 64<<10)
	require.NoError(t, f.Update(false, removeLarge, ignore))
	require.InDelta(t, before, f.Used(), 64<<10, "although the next transaction has not taken them over yet")
	write(t, f, "next")
	require.InDelta(t, before, f.Used(), 64<<10)
}

// TestLongFreelist: frequent commits of a service do not write a long list of free pages each time. Others leave it in the file, which can
// be opened quickly then.
func TestLongFreelist(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		long, ordinary, visitor bool
		stored                  bool
	}{
		"short":      {stored: true},
		"long":       {long: true},
		"ordinary":   {long: true, ordinary: true, stored: true},
		"of visitor": {long: true, visitor: true, stored: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, c := newPath(t), config()
			c.Visitor = tt.visitor
			f := open(t, path, c)
			if tt.long {
				require.NoError(t, f.Update(false, putLarge, ignore))
				require.NoError(t, f.Update(false, removeLarge, ignore))
				write(t, f, "until the pages are free")
			}
			if tt.ordinary {
				write(t, f, "v")
			} else {
				require.NoError(t, f.UpdateFrequent(put("v"), ignore))
			}
			raw, err := os.Open(path)
			require.NoError(t, err)
			defer raw.Close()
			m, err := pagewalk.ReadMeta(raw, math.MaxUint64)
			require.NoError(t, err)
			require.Equal(t, tt.stored, m.HasFreelist())
		})
	}
}

// TestLeftovers: a service clears away what somebody has begun to make and never finished. A visitor may be there while it is made.
func TestLeftovers(t *testing.T) {
	t.Parallel()
	path := newPath(t)
	require.NoError(t, open(t, path, config()).Close())
	left := disk.TemporaryName(path)
	require.NoError(t, os.WriteFile(left, nil, 0o600))
	for _, change := range []func(*boltfile.Config){
		func(c *boltfile.Config) { c.ReadOnly = true },
		func(c *boltfile.Config) { c.Visitor = true },
	} {
		c := config()
		change(&c)
		require.NoError(t, open(t, path, c).Close())
		require.FileExists(t, left)
	}
	require.NoError(t, open(t, path, config()).Close())
	require.Equal(t, []string{filepath.Base(path)}, names(t, filepath.Dir(path)))
}
