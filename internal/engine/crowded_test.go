package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// No tier is full here, and the runs do not overlap, so that each merge leaves the remainder of its last input.
func TestMergeRunsEndsWhenSmallRunsLieBetweenLargeOnes(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	v, items := newBulkVisitor(t), 0
	add := func(n int) (runs int) {
		items += n
		return len(v.commitAll(InRun, creations(items-n, n, runItemBytes)))
	}
	for range 3 {
		for range merge.TierRuns - 1 {
			add(42) // two tables
		}
		parts := add(400)
		for large, more := merge.NewJob(v.w.Current().Runs[:parts]), true; more; {
			var err error
			more, err = v.merger.Step(large)
			require.NoError(t, err)
		}
	}
	add(42)
	add(42)
	require.Greater(t, len(v.w.Current().Runs), 3*merge.TierRuns)
	for steps, more := 0, true; more; steps++ {
		require.Less(t, steps, 100)
		var err error
		more, err = v.MergeRuns(t.Context())
		require.NoError(t, err)
	}
	require.LessOrEqual(t, len(v.w.Current().Runs), 3*merge.TierRuns)
	for id := range items {
		require.NotZero(t, v.version(budgetKey(id)))
	}
}
