package run_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/run"
)

// linkFirstLeaf makes one table lead to the first leaf of another. Both have one branch.
func linkFirstLeaf(t *testing.T, db *bolt.DB, from, to *run.Table) {
	t.Helper()
	const firstChild = 16 + 8 // the offset within a branch
	var branch, leaf uint64
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		source, err := from.Below(checked.Root(tx))
		require.NoError(t, err)
		target, err := to.Below(checked.Root(tx))
		require.NoError(t, err)
		first, err := target.Cursor(nil).Next()
		branch, leaf = source.Page(), first.Page
		return err
	}))
	file, err := os.OpenFile(db.Path(), os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = file.WriteAt(binary.NativeEndian.AppendUint64(nil, leaf), int64(branch)*int64(db.Info().PageSize)+firstChild)
	require.NoError(t, err)
	require.NoError(t, file.Close())
}

// The older run has the same keys in shorter leaves, so the cursors can start on different sides of
// the end of the shared leaf.
func TestAbreastNeverShowsTheLeafOfAnotherTable(t *testing.T) {
	t.Parallel()
	const keys = 60
	key := func(i int) string { return fmt.Sprintf("k%03d", i) }
	db := open(t)
	var s run.Set
	var newest map[string][]byte
	for version, size := range []int{db.Info().PageSize / 8, db.Info().PageSize / 32} {
		newest = make(map[string][]byte)
		for i := range keys {
			newest[key(i)] = value(key(i), uint64(version+1), 1, size)
		}
		s = write(t, db, s, newest)
	}
	scan := func(merged string, start int) (err error) {
		runs := run.Set{s[0], {ID: s[1].ID, After: merged, Tables: s[1].Tables}}
		runs.Publish()
		return db.View(func(tx *bolt.Tx) error {
			m, next := run.NewMerge(runs.Abreast(checked.Root(tx), []byte(key(start)))...), start
			for k, v := m.Next(); k != nil; k, v = m.Next() {
				require.Equal(t, key(next), string(k), "from %d, merged up to %q", start, merged)
				require.Equal(t, newest[key(next)], v, "from %d, merged up to %q", start, merged)
				next++
			}
			require.True(t, m.Err() != nil || next == keys, "from %d, merged up to %q", start, merged)
			return m.Err()
		})
	}
	for _, corrupt := range []bool{false, true} {
		if corrupt {
			linkFirstLeaf(t, db, s[0].Tables[0], s[1].Tables[0])
		}
		for _, merged := range []string{"", key(2), key(keys / 4), key(keys / 2)} {
			for start := range keys {
				if err := scan(merged, start); !corrupt || start == keys-1 {
					require.NoError(t, err)
				} else if start == 0 {
					require.ErrorContains(t, err, "two buckets lead to it")
				}
			}
		}
	}
}
