package wal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEraseSparesUnflushedBatches(t *testing.T) {
	t.Parallel()
	path, c := filepath.Join(t.TempDir(), "log"), Config{SegmentBytes: erasedAtOnce + 8192}
	l, err := Create(path, c, 0)
	require.NoError(t, err)
	for i, copies := range []int{erasedAtOnce/4 + 1000, erasedAtOnce/4 + 1000, 1, 1} {
		if i > 0 {
			l.Switch()
		}
		require.NoError(t, l.Append(Batch{State: bytes.Repeat([]byte("BODY"), copies)}))
	}
	for flushed := uint64(2); flushed <= 3; flushed++ {
		for at, more := int64(0), true; more; more = at != 0 {
			at, err = l.Erase(at, flushed)
			require.NoError(t, err)
			left, err := Read(path, c, flushed)
			require.NoError(t, err)
			require.Len(t, left.Batches, int(4-flushed))
		}
		raw, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, int(4-flushed), bytes.Count(raw, []byte("BODY")))
	}
	require.NoError(t, l.Close())
}

func TestEraseWritesAgainAfterAFailedSync(t *testing.T) {
	t.Parallel()
	l, err := Create(filepath.Join(t.TempDir(), "log"), Config{SegmentBytes: testSegment}, 0)
	require.NoError(t, err)
	require.NoError(t, l.Append(Batch{State: []byte("BODY")}))
	l.Switch()
	l.config.Sync = func(*os.File) error { return errInjected }
	for range 2 {
		_, err = l.Erase(0, 1)
		require.ErrorIs(t, err, errInjected)
	}
	require.NoError(t, l.Close())
}
