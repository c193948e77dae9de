package engine

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/merge"
)

// Only the census shows that the store is mostly obsolete, so Pick reveals whether it was read.
func TestFewSmallRunsReadALongCensus(t *testing.T) {
	t.Parallel()
	const batches = 8
	path := filepath.Join(t.TempDir(), "idem.db")
	v := (&bulkVisitor{t: t}).open(path)
	aged := creations(1000, format.ShortCensus+1, 50)
	for i := range aged {
		aged[i].Expires = aged[i].Expires.Add(time.Duration(i) * time.Minute)
	}
	large := creations(0, 200, runItemBytes)
	v.commitAll(asRun, append(aged, large...))
	for job := merge.NewJob(v.w.Current().Runs); len(v.w.Current().Runs) > 1; {
		_, err := v.merger.Step(job)
		require.NoError(t, err)
	}
	readsCensus := func(add func([]Op), ops []Op) bool {
		require.NoError(t, v.Close())
		v.open(path)
		require.False(t, v.w.HasCensus())
		runs := len(v.w.Current().Runs)
		add(ops)
		require.Len(t, v.w.Current().Runs, runs+1)
		return v.merger.Pick(merge.Lazy) != nil
	}

	for i := range large {
		large[i].Value, large[i].If = nil, At(v.version(large[i].Key))
	}
	require.True(t, readsCensus(func(ops []Op) { v.commitAll(asRun, ops) }, append(large, creations(200, 3, runItemBytes)...)), "a small run removes most bytes")

	reads := 0
	for i := range batches {
		if readsCensus(v.flushRun, creations(300+3*i, 3, runItemBytes)) {
			reads++
		}
	}
	require.Positive(t, reads)
	require.Less(t, reads, batches/2)
}

func TestRemovalsSeldomEndASharedLog(t *testing.T) {
	t.Parallel()
	if !CanShare {
		t.Skip("this platform has no shared log")
	}
	for _, segmentBytes := range []int64{64 << 10, 8 << 20} {
		t.Run(fmt.Sprint(segmentBytes), func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "idem.db")
			v := (&bulkVisitor{t: t}).open(path)
			ops := creations(0, 10, sharedWithheldBytes/8)
			v.commitAll(intoTree, ops)
			for i := range ops {
				ops[i].Value, ops[i].If = nil, At(v.version(ops[i].Key))
			}
			require.NoError(t, v.Close())

			var s Sharer
			db, err := s.Open(t.Context(), path, Config{SegmentBytes: segmentBytes, Hooks: Hooks{LogAfter: -1, Tap: withoutSyncs}})
			require.NoError(t, err)
			defer s.Drop()
			logs := map[uint64]bool{}
			for _, op := range ops {
				_, _, err := db.Apply(t.Context(), op)
				require.NoError(t, err)
				logs[db.pipeline.log.Generation()] = true
			}
			require.Len(t, logs, 2)
		})
	}
}
