package admin_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/inspect/dump"
)

func TestTransferWhileAppending(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	s, err := idem.OpenBoltStore(ctx, filepath.Join(dir, "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	now := s.Now()
	_, err = s.Create(ctx, idem.Record{Key: idem.Key{Scope: "a", ID: "1"}, State: idem.Completed, CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.AddDate(0, 0, 1)})
	require.NoError(t, err)
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	t.Setenv("TMP", filepath.Join(dir, "missing"))

	err = dump.Read(ctx, s, func() {}, func(f transfer.Frame) error {
		if f.Record == nil {
			return nil
		}
		return s.Update(ctx, func(tx *idem.Tx) error { return tx.Bucket("log").Append(nil) })
	})
	require.ErrorContains(t, err, "a bucket changed during the export")
	require.NoError(t, dump.Read(ctx, s, func() {}, func(transfer.Frame) error { return nil }))

	_, err = idem.Internal.Engine(s).Merge(ctx, transfer.Batch{Unused: [][]byte{[]byte("log")}})
	require.ErrorIs(t, err, idem.ErrConflict)
	_, err = idem.Internal.Engine(s).Merge(ctx, transfer.Batch{Entries: []transfer.Entry{{Bucket: []byte("idem.meta"), Key: []byte("a")}}})
	require.ErrorIs(t, err, idem.ErrInvalidInput)
}
