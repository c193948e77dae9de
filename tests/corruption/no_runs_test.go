package corruption_test

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
)

// TestFreePageIsNoTable gives a store that has no runs a free page that resembles the list of tables, as a concurrent or interrupted
// first flush does.
func TestFreePageIsNoTable(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	s, err := idem.OpenBoltStore(t.Context(), path, config())
	require.NoError(t, err)
	_, err = s.Create(t.Context(), record(s, key(1), 100))
	require.NoError(t, errors.Join(err, s.Close()))

	db, err := bolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		orders, err := tx.CreateBucket([]byte("orders"))
		require.NoError(t, err)
		order, err := orders.CreateBucket(binary.BigEndian.AppendUint64(nil, 2))
		require.NoError(t, err)
		return order.Put([]byte("note"), make([]byte, 2*pageSize))
	}))
	require.NoError(t, db.Update(func(tx *bolt.Tx) error { return tx.DeleteBucket([]byte("orders")) }))
	require.NoError(t, db.Close())

	salvaged, report := salvage(t, path)
	require.Empty(t, report.Problems)
	_, err = salvaged.Get(t.Context(), key(2))
	require.ErrorIs(t, err, idem.ErrNotFound)

	s, err = idem.OpenBoltStore(t.Context(), path, config())
	require.NoError(t, err)
	checked, err := s.Check(t.Context())
	require.NoError(t, errors.Join(err, s.Close()))
	require.Empty(t, checked.Findings)
}
