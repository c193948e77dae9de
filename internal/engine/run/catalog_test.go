package run_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/run"
)

// Every opening reads all pages of descriptors, so a list that exceeds a page must not scatter them.
func TestDescriptorsShareTheirPages(t *testing.T) {
	t.Parallel()
	const tables = 200
	db := open(t)
	made, padded := new(run.Run), &run.Run{After: fmt.Sprintf("%*s", min(db.Info().PageSize, 65000), "")}
	for i := range tables {
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			key, out := fmt.Sprintf("k%04d", i), run.Appender{Tx: tx, Run: made}
			require.NoError(t, out.Put([]byte(key), value(key, 1, 1, 1), false))
			require.NoError(t, out.Close())
			return run.Set{made, padded}.SaveStep(tx)
		}))
	}
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		for _, name := range []string{"idem.tables", "idem.tables.copy"} {
			require.Less(t, tx.Bucket([]byte(name)).Stats().LeafPageN, tables/10, name)
		}
		runs, clean, err := run.LoadChecked(checked.Root(tx))
		require.NoError(t, err)
		require.True(t, clean)
		require.Len(t, runs[0].Tables, tables)
		return nil
	}))
}
