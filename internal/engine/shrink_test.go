package engine

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/wal"
)

// TestShrinkMerges: runs are merged for what was removed from them, and not written again for nothing.
func TestShrinkMerges(t *testing.T) {
	t.Parallel()
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 8 << 20, Hooks: Hooks{
		LogAfter: -1,
		Tap: func(db *bolt.DB, c *wal.Config) {
			db.NoSync, c.Sync = true, func(*os.File) error { return nil } // for speed
		},
	}})
	require.NoError(t, err)
	key := func(i int) []byte { return fmt.Appendf(nil, "%050d", i) } // as long as the value
	versions := make([]uint64, 10_000)
	for i := range versions {
		versions[i], _, err = db.Apply(t.Context(), Op{Key: key(i), Value: testValue(50, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
		if i%5000 == 4999 {
			require.NoError(t, db.Flush(t.Context()))
		}
	}
	shrink := func() { require.NoError(t, db.Shrink(t.Context(), func(int64, int64) {})) }
	before := db.w.Current().Runs
	require.Len(t, before, 2)
	shrink()
	require.Equal(t, merge.NewJob(before), merge.NewJob(db.w.Current().Runs), "there is nothing to gain")
	for i := range 1000 {
		_, _, err := db.Apply(t.Context(), Op{Key: key(i * 10), If: At(versions[i*10])})
		require.NoError(t, err)
	}
	shrink()
	runs := db.w.Current().Runs
	require.Len(t, runs, 1)
	items := 0
	for _, table := range runs[0].Tables {
		items += table.Items
	}
	require.Equal(t, 9000, items)
	require.NoError(t, db.Close())
}
