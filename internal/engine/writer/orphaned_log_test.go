package writer

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

// A process that loses the race to create a store can find the winner's journal.
func TestJournalOfFasterCreatorIsNotOrphaned(t *testing.T) {
	path := filepath.Join(t.TempDir(), "idem.db")
	log, err := wal.Create(path+wal.Suffix, wal.Config{Store: [16]byte{1}, SegmentBytes: 4096}, 0)
	require.NoError(t, err)
	require.NoError(t, log.Close())
	require.ErrorIs(t, rejectOrphanedJournal(path, path+wal.Suffix), storage.ErrJournal)

	require.NoError(t, os.WriteFile(path, []byte("the winner's store"), 0o600))
	require.NoError(t, rejectOrphanedJournal(path, path+wal.Suffix))
}
