package engine

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/wal"
)

// The second copy of the metadata serves while the first is on a bad sector, and the next write replaces that.
func TestUnreadableMetadataPage(t *testing.T) {
	t.Parallel()
	var raw *bolt.DB
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{
		SegmentBytes: 1 << 16, Hooks: Hooks{Tap: func(b *bolt.DB, _ *wal.Config) { raw = b }},
	})
	require.NoError(t, err)
	lost := format.LostRange{Until: time.Now().Add(time.Hour)}
	for i := range os.Getpagesize() / 64 { // enough to give the metadata a separate page
		lost.Keys = append(lost.Keys, fmt.Sprintf("lost/%020d", i))
	}
	require.NoError(t, db.Lose(t.Context(), lost))
	require.NoError(t, raw.View(func(tx *bolt.Tx) error {
		info, page := raw.Info(), uintptr(tx.Bucket(format.BucketMeta).Root())
		require.NotZero(t, page)
		_, _, errno := syscall.Syscall(syscall.SYS_MPROTECT, info.Data+page*uintptr(info.PageSize), uintptr(info.PageSize), syscall.PROT_NONE)
		require.Zero(t, errno)
		return nil
	}))
	_, _, err = db.Apply(t.Context(), Op{Key: []byte("a"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour)})
	require.NoError(t, err)
	require.NoError(t, db.Close())
}
