package engine

import (
	"bytes"
	"iter"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/storage"
)

func keysOf(ops []Op) iter.Seq[[]byte] {
	var keys [][]byte
	for _, op := range ops {
		keys = append(keys, op.Key)
	}
	return slices.Values(keys)
}

// successors returns operations that replace the items of ops, or remove them if size is 0.
func (v *bulkVisitor) successors(ops []Op, size int) []Op {
	ops = slices.Clone(ops)
	for i := range ops {
		ops[i].If, ops[i].Value = At(v.version(ops[i].Key)), nil
		if size > 0 {
			ops[i].Value = testValue(size, 8)
		}
	}
	return ops
}

func TestBatchesInKeyOrderMakeOneRun(t *testing.T) {
	t.Parallel()
	const items, perBatch = 9, 3
	v := newBulkVisitor(t)
	ops := creations(0, items, runItemBytes)
	for pass := range 3 {
		for part := range slices.Chunk(ops, perBatch) {
			v.commitAll(asRun, part)
			require.NoError(t, v.Close())
			v.open(v.w.Path)
		}
		require.Len(t, v.w.Current().Runs, pass+1)
		for _, op := range ops {
			require.Equal(t, item.Version(op.Value), v.version(op.Key))
		}
		v.requireItems(items)
		ops = v.successors(ops, runItemBytes)
	}
	v.commitAll(asRun, append(ops[items-1:], creations(items, perBatch, runItemBytes)...))
	require.Len(t, v.w.Current().Runs, 4, "the newest run has the first key of the batch")
	v.requireItems(items + perBatch)
}

func TestRemovalsThatContinueARunNeedNoMerge(t *testing.T) {
	t.Parallel()
	const perBatch = maxBatchOps + 1 // too many for the tree
	v := newBulkVisitor(t)
	ops := creations(0, 3*perBatch, 50)
	v.commitAll(asRun, ops)
	for i, tt := range []struct {
		size  int
		needs bool
	}{{0, true}, {0, false}, {50, true}} {
		b, _ := v.stage(asRun, v.successors(ops[i*perBatch:][:perBatch], tt.size))
		require.NoError(t, b.Commit())
		require.Len(t, v.w.Current().Runs, 2)
		require.Equal(t, tt.needs, b.NeedsMerge(), i)
	}
	v.requireItems(perBatch)
}

// Merging reads the whole census, which must not happen after every batch.
func TestSmallAdditionsToARunSeldomNeedAMerge(t *testing.T) {
	t.Parallel()
	const items, perBatch, batches = 600, 3, 40
	v := newBulkVisitor(t)
	ops := creations(0, items, runItemBytes)
	v.commitAll(asRun, ops)
	merges := 0
	for part := range slices.Chunk(ops[:batches*perBatch], perBatch) {
		b, _ := v.stage(asRun, v.successors(part, runItemBytes))
		require.NoError(t, b.Commit())
		if b.NeedsMerge() {
			v.mergeAsAnImport()
			merges++
		}
	}
	require.Greater(t, merges, 1)
	require.Less(t, merges, batches/4)
	v.requireItems(items)
}

func TestScatteredExpiriesShareABatch(t *testing.T) {
	t.Parallel()
	const items, largeFile = 2000, 80 << 20
	for _, spacing := range []time.Duration{time.Minute, time.Hour} {
		v := newBulkVisitor(t)
		ops := creations(0, items, 200)
		for i := range ops {
			ops[i].Expires = ops[i].Expires.Add(time.Duration(i) * spacing)
		}
		require.Len(t, v.commitAll(asRun, ops), 1)
		require.NoError(t, v.Close())
		require.NoError(t, os.Truncate(v.w.Path, largeFile))

		v.open(v.w.Path)
		require.Len(t, v.commitAll(asRun, v.successors(ops, 200)), 1)
		v.requireItems(items)
	}
}

// The newest run is then the output of the merge, and the batch replaces items of its inputs.
func TestBatchContinuesARunThatIsBeingMerged(t *testing.T) {
	t.Parallel()
	const items, changed = 60, 6
	v := newBulkVisitor(t)
	ops := creations(0, items, runItemBytes)
	v.commitAll(asRun, ops)
	v.commitAll(asRun, v.successors(ops, runItemBytes))
	job := merge.NewJob(v.w.Current().Runs)
	more, err := v.merger.Step(job)
	require.NoError(t, err)
	require.True(t, more)

	replaced, removed := v.successors(ops[items-changed:], runItemBytes), v.successors(ops[items/2:][:changed], 0)
	v.commitAll(asRun, append(removed, replaced...))
	require.Len(t, v.w.Current().Runs, 3)
	for more {
		more, err = v.merger.Step(job)
		require.NoError(t, err)
	}
	for _, op := range replaced {
		require.Equal(t, item.Version(op.Value), v.version(op.Key))
	}
	v.requireItems(items - changed)
}

func TestLoadSparesTheReadsOfABatch(t *testing.T) {
	t.Parallel()
	const items = 200
	v := newBulkVisitor(t)
	ops := creations(0, items, 100)
	v.commitAll(asRun, append(creations(1000, 3, runItemBytes), ops[:items/2]...))
	v.commitAll(intoTree, ops[items/2:])
	ops = append(v.successors(ops, 200), creations(items, 1, 200)...)

	b, reads := v.NewBatch(len(ops)), v.raw.Stats().TxN
	require.Equal(t, len(ops), b.Load(t.Context(), keysOf(ops)))
	for _, op := range ops {
		holds := func(c Condition) {
			value, err := b.Get(t.Context(), op.Key)
			require.NoError(t, err)
			require.True(t, c.holds(value), "%s", op.Key)
		}
		holds(op.If)
		version, _, err := b.Apply(t.Context(), op)
		require.NoError(t, err)
		holds(At(version))
	}
	require.Equal(t, 1, v.raw.Stats().TxN-reads)
	require.NoError(t, b.Commit())
	v.requireItems(3 + len(ops))
}

func TestLoadStopsBeforeALargeItem(t *testing.T) {
	t.Parallel()
	v := newBulkVisitor(t)
	ops := slices.Concat(creations(0, 5, 100), creations(5, 1, BulkBytes), creations(6, 5, 100))
	v.commitAll(asRun, ops)
	b := v.NewBatch(len(ops))
	require.Equal(t, 5, b.Load(t.Context(), keysOf(ops)))
	require.False(t, b.IsFull(), "or each batch would take one of the small items")
}

func TestLoadLeavesCorruptionToItsKey(t *testing.T) {
	t.Parallel()
	const corrupt = 2
	v := newBulkVisitor(t)
	ops := creations(0, 400, 400)
	v.commitAll(asRun, ops)
	next := v.successors(ops[:5], 0)
	require.NoError(t, v.Close())
	file, err := os.ReadFile(v.w.Path)
	require.NoError(t, err)
	file[bytes.Index(file, ops[corrupt].Value)+100] ^= 1
	require.NoError(t, os.WriteFile(v.w.Path, file, 0o600))

	b := v.open(v.w.Path).NewBatch(len(next))
	require.Equal(t, corrupt, b.Load(t.Context(), keysOf(next)))
	for i, op := range next {
		if _, _, err := b.Apply(t.Context(), op); i == corrupt {
			require.ErrorIs(t, err, storage.ErrCorrupt)
		} else {
			require.NoError(t, err)
		}
	}
}
