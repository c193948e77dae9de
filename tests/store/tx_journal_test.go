package store_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/tests/internal/hook"
)

func deleteInTx(t testing.TB, s *idem.BoltStore, rec idem.Record) {
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
		now, err := tx.Records().Get(t.Context(), rec.Key)
		if err != nil {
			return err
		}
		if err := tx.Bucket("b").Put([]byte("deleted"), []byte("yes")); err != nil {
			return err
		}
		return tx.Records().Delete(t.Context(), rec.Key, now.Version)
	}))
}

// TestTxDeleteAndCrash: what a transaction removed does not come back from the
// journal, where the record still is.
func TestTxDeleteAndCrash(t *testing.T) {
	s, path := edgeStore(t, hook.With(idem.BoltConfig{SegmentBytes: hook.MinSegmentBytes}, engine.Hooks{LogAfter: -1}))
	rec, err := s.Create(t.Context(), testRecord("k", "v"))
	require.NoError(t, err)
	deleteInTx(t, s, rec)
	_, err = s.Get(t.Context(), rec.Key)
	require.ErrorIs(t, err, idem.ErrNotFound)
	crashed := filepath.Join(t.TempDir(), "x.db")
	copyFile(t, path, crashed)
	copyFile(t, path+".journal", crashed+".journal")
	again, err := idem.OpenBoltStore(t.Context(), crashed, idem.BoltConfig{})
	require.NoError(t, err)
	defer again.Close()
	require.NoError(t, again.View(t.Context(), func(tx *idem.Tx) error {
		v, err := tx.Bucket("b").Get([]byte("deleted"))
		require.Equal(t, "yes", string(v))
		return err
	}))
	_, err = again.Get(t.Context(), rec.Key)
	require.ErrorIs(t, err, idem.ErrNotFound, "the record that the transaction removed is back after a crash")
}
