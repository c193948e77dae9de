package checked_test

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

func TestTransactionsKeepTheirHeader(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "x.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true, InitialMmapSize: 4 << 20})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	file, err := os.Open(path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })

	readers := make(map[*bolt.Tx]pagewalk.Meta)
	for i := range 6 {
		stored, err := pagewalk.ReadMeta(file, math.MaxUint64)
		require.NoError(t, err)
		reader, err := db.Begin(false)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, reader.Rollback()) })
		readers[reader] = stored

		db.NoFreelistSync = i%3 == 0
		name := []byte(strconv.Itoa(i))
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			_, err := tx.CreateBucket(name)
			stored.TxID++
			require.Equal(t, stored, checked.Meta(tx))
			return err
		}))
		for tx, want := range readers {
			require.Equal(t, want, checked.Meta(tx))
			later, err := checked.Root(tx).Bucket(name)
			require.NoError(t, err)
			require.False(t, later.Exists())
		}
	}
}
