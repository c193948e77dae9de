package store_test

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// Without a freelist, an opening after a kill reads the whole file.
func TestOrdinaryCallsLeaveAFreelist(t *testing.T) {
	t.Parallel()
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	s := openFault(t, path, idem.BoltConfig{})
	var large []idem.Record
	for i := range 6 {
		rec, err := s.Create(t.Context(), completed("large"+strconv.Itoa(i), faultValue(i, 900<<10)))
		require.NoError(t, err)
		large = append(large, rec)
	}
	for _, rec := range large[:5] {
		require.NoError(t, s.Delete(t.Context(), rec.Key, rec.Version))
	}
	file, err := os.Open(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	for i := range 50 {
		_, err := s.Create(t.Context(), completed(strconv.Itoa(i), ""))
		require.NoError(t, err)
		meta, err := pagewalk.ReadMeta(file, math.MaxUint64)
		require.NoError(t, err)
		require.True(t, meta.HasFreelist(), i)
		require.Greater(t, int(pagewalk.FreePages(file, meta)), 500)
	}
	require.FileExists(t, path+wal.Suffix)
}
