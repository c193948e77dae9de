package engine

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/merge"
)

// Each holder makes one step of a merge that needs several.
func TestMergeContinuesAcrossOpenings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Hooks: Hooks{Tap: withoutSyncs, LogAfter: -1}})
	require.NoError(t, err)
	db.merger.Stop()
	for r := range merge.TierRuns {
		for i := range 4 {
			op := Op{Key: fmt.Appendf(nil, "k%d/%02d", i, r), Value: testValue(50_000, 7), Expires: time.Now().Add(time.Hour), If: Absent()}
			_, _, err := db.Apply(t.Context(), op)
			require.NoError(t, err)
		}
		require.NoError(t, db.Flush(t.Context()))
	}
	require.NoError(t, db.Close())
	for range 5 {
		db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Visitor: true, Hooks: Hooks{Tap: withoutSyncs}})
		require.NoError(t, err)
		_, err = db.Expire(t.Context(), 32)
		require.NoError(t, err)
		require.NoError(t, db.Close())
	}
	require.Len(t, db.w.Current().Runs, 2) // the result, and the tail of the last input
}
