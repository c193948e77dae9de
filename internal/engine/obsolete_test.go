package engine

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/merge"
)

// mergeAsAnImport merges as a bulk command does after it has added a run, and returns the steps.
func (v *bulkVisitor) mergeAsAnImport() (steps int) {
	for ; ; steps++ {
		require.Less(v.t, steps, 100)
		more, err := v.MergeRuns(v.t.Context())
		require.NoError(v.t, err)
		if !more {
			return steps
		}
	}
}

func (v *bulkVisitor) runBytes() (n int64) {
	for _, r := range v.w.Current().Runs {
		n += r.Bytes()
	}
	return n
}

func TestReplacedAndRemovedItemsAreMerged(t *testing.T) {
	t.Parallel()
	const items, size = 2 * format.ShortCensus, 2500
	for name, spacing := range map[string]time.Duration{"loaded census": 0, "long census": time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "idem.db")
			v := (&bulkVisitor{t: t}).open(path)
			ops := creations(0, items, size)
			for i := range ops {
				ops[i].Expires = ops[i].Expires.Add(time.Duration(i) * spacing)
			}
			night := func(ops []Op) {
				v.commitAll(asRun, ops)
				for i := range ops {
					if ops[i].Value != nil {
						ops[i].If = At(v.version(ops[i].Key))
					}
				}
				require.NoError(t, v.Close())
				v.open(path) // a bulk command lets others have the file between its steps
				require.Equal(t, spacing == 0 || len(ops) < items, v.w.HasCensus())
				v.mergeAsAnImport()
			}
			night(ops)
			live := v.runBytes()
			for range 4 {
				night(ops)
				require.LessOrEqual(t, v.runBytes(), 2*live)
				require.Zero(t, v.mergeAsAnImport())
			}
			v.requireItems(items)

			const kept = 100
			for i := range ops {
				ops[i].Value = nil
			}
			night(ops[kept:])
			require.Less(t, v.runBytes(), live/4)
			v.requireItems(kept)
		})
	}
}

func TestImportLeavesTheRestOfAnExpiredRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		v := newBulkVisitor(t)
		ops := creations(0, 100, runItemBytes)
		ops[0].Expires = time.Now().Add(time.Minute)
		v.commitAll(asRun, ops)
		for job := merge.NewJob(v.w.Current().Runs); len(v.w.Current().Runs) > 1; {
			_, err := v.merger.Step(job)
			require.NoError(t, err)
		}
		time.Sleep(2 * time.Minute)
		removed, err := v.Expire(t.Context(), 1000)
		require.NoError(t, err)
		require.Equal(t, 1, removed)
		require.Len(t, v.w.Current().Runs, 2, "expiry stops after the first table")

		v.commitAll(asRun, creations(100, 3, runItemBytes))
		require.Zero(t, v.mergeAsAnImport())
		v.requireItems(102)
	})
}
