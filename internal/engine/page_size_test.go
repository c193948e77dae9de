package engine

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
)

// emptyStoreWith returns the path of a new store as a machine with that page size creates it.
func emptyStoreWith(t *testing.T, pageSize int) string {
	native, path := filepath.Join(t.TempDir(), "idem.db"), filepath.Join(t.TempDir(), "idem.db")
	require.NoError(t, openJournaled(t, native, nil).Close())
	from, err := bolt.Open(native, 0o600, &bolt.Options{ReadOnly: true})
	require.NoError(t, err)
	to, err := bolt.Open(path, 0o600, &bolt.Options{PageSize: pageSize})
	require.NoError(t, err)
	require.NoError(t, bolt.Compact(to, from, 0))
	require.NoError(t, from.Close())
	require.NoError(t, to.Close())
	return path
}

// At least one of the sizes is not this machine's.
func TestStoreMovesBetweenPageSizes(t *testing.T) {
	t.Parallel()
	const inRun, inJournal, later = 100, 20, 20
	for _, pageSize := range []int{4 << 10, 16 << 10} {
		t.Run(fmt.Sprint(pageSize), func(t *testing.T) {
			path := emptyStoreWith(t, pageSize)
			source := openJournaled(t, path, nil)
			addExpiring(t, source, 0, inRun, time.Hour)
			require.NoError(t, source.Flush(t.Context()))
			addExpiring(t, source, inRun, inJournal, time.Hour)

			moved := asKilled(t, path)
			require.FileExists(t, moved+".journal")
			db := openJournaled(t, moved, nil)
			addExpiring(t, db, inRun+inJournal, later, time.Hour)
			require.NoError(t, db.Close())

			db = openJournaled(t, moved, nil)
			for i := range inRun + inJournal + later {
				require.NoError(t, get(t, db, string(budgetKey(i))))
			}
			_, found := checkAll(t, db)
			require.Empty(t, found)
			require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
				require.Equal(t, pageSize, tx.DB().Info().PageSize)
				return nil
			}))
		})
	}
}
