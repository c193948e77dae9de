package store_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/item"
)

// The record has a valid checksum, but its fields do not add up.
func TestTxDoesNotTakeAnUnreadableRecordForAbsent(t *testing.T) {
	t.Parallel()
	path, key := faultFile(t, 1, 50), faultKey("k0")
	damage(t, path, key.ID, func(enc []byte) []byte {
		enc = append(enc, 0)
		item.Stamp([]byte(key.String()), enc, item.Version(enc), item.Expires(enc))
		return enc
	})
	err := openFault(t, path, idem.BoltConfig{}).Update(t.Context(), func(tx *idem.Tx) error {
		_, err := tx.Records().Create(t.Context(), completed(key.ID, "over it"))
		return err
	})
	require.ErrorIs(t, err, idem.ErrCorrupt)
}
