package engine

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/merge"
)

func TestNewKeysRarelyPassTheFilterOfAFlushedRun(t *testing.T) {
	t.Parallel()
	const keys, guessesPerKey = 2000, 10
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 2 << 20, Hooks: Hooks{LogAfter: -1, Tap: withoutSyncs}})
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	db.merger.Stop()
	for i := range keys {
		op := Op{Key: fmt.Appendf(nil, "k%04d", i), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()}
		_, _, err := db.Apply(t.Context(), op)
		require.NoError(t, err)
	}
	require.NoError(t, db.Flush(t.Context()))
	falsePositives := func() (share float64) {
		runs := db.w.Current().Runs
		require.Len(t, runs, 1)
		for i := range keys * guessesPerKey {
			if runs.MayHold(fmt.Appendf(nil, "k%04d-%d", i%keys, i)) {
				share += 1.0 / (keys * guessesPerKey)
			}
		}
		return share
	}
	require.Less(t, falsePositives(), 0.002)

	_, err = db.merger.Step(merge.NewJob(db.w.Current().Runs))
	require.NoError(t, err)
	require.InDelta(t, 0.01, falsePositives(), 0.005, "a merged run has the smaller filter")
}
