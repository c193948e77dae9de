package engine

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
)

// runItemBytes is a size of which three items make a run.
const runItemBytes = 50_000

// batchKind is how a test begins a batch.
type batchKind int

const (
	asRun    batchKind = iota // if it is large enough
	intoTree                  // as beside a leftover journal
	singly
)

func (k batchKind) begin(db *DB, keys int) *Batch {
	if k == singly {
		return db.NewSingleBatch()
	}
	b := db.NewBatch(keys)
	b.toTree = b.toTree || k == intoTree
	return b
}

var placements = map[string]batchKind{"tree": intoTree, "run": asRun}

// bulkVisitor is a visitor whose disk can fill up.
type bulkVisitor struct {
	*DB
	raw   *bolt.DB
	t     *testing.T
	full  bool
	pages []int64 // that each commit has rewritten
}

func newBulkVisitor(t *testing.T) *bulkVisitor {
	return (&bulkVisitor{t: t}).open(filepath.Join(t.TempDir(), "idem.db"))
}

func (v *bulkVisitor) open(path string) *bulkVisitor {
	rewritten := func() int64 {
		stats := v.raw.Stats()
		return stats.TxStats.GetNodeCount()
	}
	db, err := openLoadingLists(v.t, path, Config{Visitor: true, SegmentBytes: 1 << 16, Hooks: Hooks{
		Tap: func(db *bolt.DB, _ *wal.Config) { v.raw, db.NoSync = db, true },
		Commit: func(next func() error) error {
			if v.full {
				return boltfile.ErrNoSpace
			}
			before := rewritten()
			defer func() { v.pages = append(v.pages, rewritten()-before) }()
			return next()
		},
	}})
	require.NoError(v.t, err)
	v.t.Cleanup(func() { require.NoError(v.t, db.Close()) })
	v.DB, v.pages = db, nil
	return v
}

// creations returns the operations that add n keys, from the id first.
func creations(first, n, size int) (ops []Op) {
	for id := first; id < first+n; id++ {
		ops = append(ops, Op{Key: budgetKey(id), Value: testValue(size, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
	}
	return ops
}

// stage returns a batch with as many of the operations as it takes, including those that conflict.
func (v *bulkVisitor) stage(placement batchKind, ops []Op) (b *Batch, taken int) {
	b = placement.begin(v.DB, len(ops))
	for i, op := range ops {
		_, _, err := b.Apply(v.t.Context(), op)
		if errors.Is(err, ErrBatchFull) {
			require.Positive(v.t, i)
			return b, i
		}
		if !errors.Is(err, storage.ErrConflict) {
			require.NoError(v.t, err)
		}
	}
	return b, len(ops)
}

// commitAll returns how many operations each batch has taken.
func (v *bulkVisitor) commitAll(placement batchKind, ops []Op) (sizes []int) {
	for len(ops) > 0 {
		b, taken := v.stage(placement, ops)
		require.NoError(v.t, b.Commit())
		ops, sizes = ops[taken:], append(sizes, taken)
	}
	return sizes
}

// flushRun makes a separate run of new items, as the flush of a service does.
func (v *bulkVisitor) flushRun(ops []Op) {
	segment, census, state := view.NewSegment(), make(format.Census), &v.pipeline.planned
	for _, op := range ops {
		state.Version++
		item.Stamp(op.Key, op.Value, state.Version, clock.Micros(op.Expires))
		census.Enter(op.Value, time.Now())
		segment.Add(wal.Entry{Key: op.Key, Version: state.Version, Value: op.Value, Mark: true})
	}
	segment.Census.AddAll(census)
	segment.Last.Store(state)
	flush := &merge.Flush{Segment: segment, Generation: v.w.Stored().Flushed}
	require.NoError(v.t, v.merger.Flush(flush))
}

func (v *bulkVisitor) version(key []byte) (version uint64) {
	require.NoError(v.t, v.Get(v.t.Context(), key, func(value, _ []byte) error {
		require.NotNil(v.t, value, "%s", key)
		version = item.Version(value)
		return nil
	}))
	return version
}

func (v *bulkVisitor) requireItems(n int) {
	v.t.Helper()
	requireTotal(v.t, v.DB, n)
	_, found := checkAll(v.t, v.DB)
	require.Empty(v.t, found)
}

func TestBatchBoundsTheBytesThatItReadsAndWrites(t *testing.T) {
	t.Parallel()
	const items, size = 130, BulkBytes / 128
	for name, placement := range placements {
		t.Run(name, func(t *testing.T) {
			v := newBulkVisitor(t)
			require.Equal(t, []int{128, 2}, v.commitAll(placement, creations(0, items, size)))
			ops := creations(0, items, size)
			for i := range ops {
				ops[i].If = At(v.version(ops[i].Key))
			}
			require.Equal(t, []int{64, 64, 2}, v.commitAll(placement, ops))
			require.Len(t, v.pages, 5, "each batch is one commit")
			v.requireItems(items)
		})
	}
}

func TestBatchKeepsToThePageBudget(t *testing.T) {
	t.Parallel()
	const large, mostPages = 80 << 20, 240
	ids := rand.New(rand.NewPCG(1, 2)).Perm(budgetItems)[:500]
	scattered := func(suffix string, size int) (ops []Op) {
		for _, id := range ids {
			op := creations(id, 1, size)[0]
			op.Key = append(op.Key, suffix...)
			ops = append(ops, op)
		}
		return ops
	}
	original := budgetFile(t, ids, 16<<20)
	for work, prepare := range map[string]func(*bulkVisitor) []Op{
		"expired keys":   func(*bulkVisitor) []Op { return scattered("", 400) },
		"small new keys": func(*bulkVisitor) []Op { return scattered("+", 50) },
		"a large item": func(*bulkVisitor) []Op {
			return append(scattered("+", 400), creations(budgetItems, 1, format.DirectBytes)...)
		},
		"tombstones": func(v *bulkVisitor) []Op {
			ops := scattered("+", 400)
			v.commitAll(asRun, ops)
			for i, op := range ops {
				ops[i] = Op{Key: op.Key, If: At(v.version(op.Key))}
			}
			v.commitAll(intoTree, ops)
			return scattered("+", 400)
		},
	} {
		for name, placement := range placements {
			t.Run(work+"/"+name, func(t *testing.T) {
				path := asKilled(t, original)
				require.NoError(t, os.Truncate(path, large))
				v := (&bulkVisitor{t: t}).open(path)
				ops := prepare(v)
				require.LessOrEqual(t, len(v.commitAll(placement, ops)), len(ids)/minBatchOps+1)
				require.LessOrEqual(t, slices.Max(v.pages), int64(mostPages), v.pages)
				for _, op := range ops {
					require.Equal(t, item.Version(op.Value), v.version(op.Key))
				}
			})
		}
	}
}

func TestWhichBatchesBecomeRuns(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		ops         []Op
		runs, added int
	}{
		"enough bytes":         {creations(3, 3, runItemBytes), 1, 3},
		"few bytes":            {creations(3, 2, runItemBytes), 0, 2},
		"mostly conflicts":     {creations(0, 4, 100), 0, 1},
		"a large item":         {append(creations(3, 3, runItemBytes), creations(6, 1, format.DirectBytes)...), 0, 4},
		"an item above bounds": {creations(3, 1, BulkBytes+1), 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			v := newBulkVisitor(t)
			v.commitAll(intoTree, creations(0, 3, runItemBytes))
			b, _ := v.stage(asRun, tt.ops)
			require.NoError(t, b.Commit())
			require.Len(t, v.w.Current().Runs, tt.runs)
			require.Equal(t, tt.runs > 0, b.NeedsMerge())
			v.requireItems(3 + tt.added)
		})
	}
}

func TestReplacingTheItemsOfARunMakesARun(t *testing.T) {
	t.Parallel()
	const items = 3000
	v := newBulkVisitor(t)
	v.commitAll(asRun, creations(0, items, 50))
	ops := creations(0, items, 50)
	for i := range ops {
		ops[i].If = At(v.version(ops[i].Key))
	}
	require.Equal(t, []int{items}, v.commitAll(asRun, ops))
	require.Zero(t, v.w.Stored().Items, "the tree stays empty")
	v.requireItems(items)
}

func TestBatchThatCannotCommitWritesNothing(t *testing.T) {
	t.Parallel()
	for name, placement := range placements {
		t.Run(name, func(t *testing.T) {
			v := newBulkVisitor(t)
			b, _ := v.stage(placement, creations(0, 3, runItemBytes))
			v.full = true
			require.ErrorIs(t, b.Commit(), ErrNotTogether)
			v.full = false
			v.requireItems(0)

			b, _ = v.stage(placement, creations(0, 3, runItemBytes))
			claimed := putNew(t, v.DB, string(budgetKey(1)))
			require.ErrorIs(t, b.Commit(), ErrNotTogether, "another write has outdated its conditions")
			v.requireItems(1)

			v.commitAll(singly, creations(0, 3, runItemBytes))
			require.Equal(t, claimed, v.version(budgetKey(1)))
			v.requireItems(3)
		})
	}
}

func TestBatchSupersedesALeftoverJournal(t *testing.T) {
	t.Parallel()
	service := openJournaled(t, filepath.Join(t.TempDir(), "idem.db"), nil)
	key := budgetKey(0)
	putNew(t, service, string(key))
	v := (&bulkVisitor{t: t, full: true}).open(asKilled(t, service.w.Path))
	v.full = false
	for i, leftover := range []bool{true, false} {
		require.Equal(t, leftover, v.pipeline.leftover != "")
		ops := creations(10*i, 3, runItemBytes)
		ops[0].Key, ops[0].If = key, At(v.version(key))
		b, _ := v.stage(asRun, ops)
		require.NoError(t, b.Commit())
		recovered := (&bulkVisitor{t: t}).open(asKilled(t, v.w.Path))
		require.NoError(t, v.Flush(t.Context()))
		for _, opening := range []*bulkVisitor{v, recovered} {
			require.Equal(t, item.Version(ops[0].Value), opening.version(key))
			opening.requireItems(3 + 2*i)
		}
		require.Equal(t, !leftover, b.NeedsMerge())
	}
}
