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
	require.Equal(t, 2, runsAfterVisits(t, merge.TierRuns, 5, 64)) // the result, and the tail of the last input
}

func TestSingleWritesMergeOnlyCrowdedRuns(t *testing.T) {
	require.Equal(t, merge.TierRuns, runsAfterVisits(t, merge.TierRuns, 5, 32))
	require.LessOrEqual(t, runsAfterVisits(t, 4*merge.TierRuns, 20, 32), 3*merge.TierRuns)
}

// runsAfterVisits makes small runs, lets visitors call Expire with a limit, and returns how many runs are left.
func runsAfterVisits(t *testing.T, runs, visits, limit int) int {
	t.Helper()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Hooks: Hooks{Tap: withoutSyncs, LogAfter: -1}})
	require.NoError(t, err)
	db.merger.Stop()
	for r := range runs {
		for i := range 4 {
			op := Op{Key: fmt.Appendf(nil, "k%d/%02d", i, r), Value: testValue(50_000, 7), Expires: time.Now().Add(time.Hour), If: Absent()}
			_, _, err := db.Apply(t.Context(), op)
			require.NoError(t, err)
		}
		require.NoError(t, db.Flush(t.Context()))
	}
	require.NoError(t, db.Close())
	for range visits {
		db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Visitor: true, Hooks: Hooks{Tap: withoutSyncs}})
		require.NoError(t, err)
		_, err = db.Expire(t.Context(), limit)
		require.NoError(t, err)
		require.NoError(t, db.Close())
	}
	return len(db.w.Current().Runs)
}
