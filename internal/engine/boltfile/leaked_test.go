package boltfile_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/storage"
)

func TestAbandonedBucketIsFreedAfterItsReaders(t *testing.T) {
	t.Parallel()
	f := openCorrupted(t, true, func(l ledgerFile) { clear(l.page(l.first)) })
	require.NoError(t, putLedger(f, ledgerKeys, 2*ledgerKeys, 2)) // grows the map, which would wait for the reader below
	used := f.Used()
	require.NoError(t, f.View(func(old *bolt.Tx) error {
		require.NoError(t, f.Update(false, func(tx *bolt.Tx) error {
			_, err := checked.Replace(tx, ledger)
			return err
		}, func() {}))
		require.ErrorIs(t, f.FreeLeaked(), storage.ErrBusy)
		require.EqualValues(t, 2, checked.Open(old, ledger).Get([]byte{ledgerKeys})[0])
		return nil
	}))
	require.NoError(t, f.FreeLeaked())
	require.Less(t, f.Used(), used/2)
	require.NoError(t, putLedger(f, 0, ledgerKeys, 3))
	require.NoError(t, f.View(func(tx *bolt.Tx) error {
		require.NoError(t, <-tx.Check())
		return tx.ForEach(func(name []byte, _ *bolt.Bucket) error {
			require.NotContains(t, string(name), "\x00")
			return nil
		})
	}))
}
