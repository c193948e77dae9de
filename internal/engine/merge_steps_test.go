package engine

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// ascending is a store whose runs do not overlap, so that a merge is left with only its last input.
type ascending struct {
	*bulkVisitor
	items int
}

func (a *ascending) add(items int) (runs int) {
	a.items += items
	for ops := range slices.Chunk(creations(a.items-items, items, runItemBytes), BulkBytes/runItemBytes+1) {
		a.flushRun(ops)
		runs++
	}
	return runs
}

// addLarge merges new runs into one of over 16 MiB, until they have become the given number.
func (a *ascending) addLarge(runs int) {
	want := len(a.w.Current().Runs) + runs
	parts := a.add(480)
	for job := merge.NewJob(a.w.Current().Runs[:parts]); len(a.w.Current().Runs) > want; {
		_, err := a.merger.Step(job)
		require.NoError(a.t, err)
	}
}

// A caller that picks before every step must not start the same merge again and again.
func TestStepwiseMergingEnds(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const twoTables = 42
	for name, c := range map[string]struct {
		fill     func(*ascending)
		mostRuns int
	}{
		"small runs between large ones": {func(a *ascending) {
			for range 3 {
				for range merge.TierRuns - 1 {
					a.add(twoTables)
				}
				a.addLarge(1)
			}
			a.add(twoTables)
			a.add(twoTables)
		}, 3 * merge.TierRuns},
		"remainders among the inputs": {func(a *ascending) {
			for range 4 {
				a.addLarge(2)
			}
		}, 4}, // each remainder joins its merged part, and large runs stay apart
	} {
		t.Run(name, func(t *testing.T) {
			a := &ascending{bulkVisitor: newBulkVisitor(t)}
			c.fill(a)
			require.Greater(t, len(a.w.Current().Runs), c.mostRuns)
			for steps, more := 0, true; more; steps++ {
				require.Less(t, steps, 200)
				var err error
				more, err = a.MergeRuns(t.Context())
				require.NoError(t, err)
			}
			require.LessOrEqual(t, len(a.w.Current().Runs), c.mostRuns)
			for id := range a.items {
				require.NotZero(t, a.version(budgetKey(id)))
			}
		})
	}
}
