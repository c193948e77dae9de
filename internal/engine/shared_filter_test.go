package engine

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/merge"
)

func TestFlushedRunsShareAFilter(t *testing.T) {
	t.Parallel()
	const keys, runs, guesses = 300, merge.TierRuns + 2, 20_000
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 2 << 20, Hooks: Hooks{LogAfter: -1, Tap: withoutSyncs}})
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	db.merger.Stop()
	key := func(run, i int) []byte { return fmt.Appendf(nil, "k%04d-%d", i, run) }
	for run := range runs {
		for i := range keys {
			_, _, err := db.Apply(t.Context(), Op{Key: key(run, i), Value: testValue(300, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
			require.NoError(t, err)
		}
		require.NoError(t, db.Flush(t.Context()))
	}
	flushed := db.w.Current().Runs
	require.Len(t, flushed, runs)
	require.Same(t, flushed[2].Shared, flushed[runs-1].Shared)
	require.NotSame(t, flushed[1].Shared, flushed[2].Shared, "a full filter takes no further run")

	passed := 0
	for i := range guesses {
		if flushed.MayHold(key(runs+i, i%keys)) {
			passed++
		}
	}
	require.Less(t, passed, guesses/200, "each table's own filter alone lets one in a hundred through")

	for steps, more := 0, true; more; steps++ {
		for i := range runs * keys {
			require.True(t, db.w.Current().Runs.MayHold(key(i/keys, i%keys)), "after %d steps of a merge", steps)
		}
		more, err = db.merger.Step(merge.NewJob(flushed))
		require.NoError(t, err)
		require.True(t, more || steps > 0, "no step has left a part of the runs")
	}
}
