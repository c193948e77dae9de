package store_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

func beginBatch(s *idem.BoltStore) (*engine.Batch, idem.Store) {
	batch := idem.Internal.Engine(s).NewBatch(0)
	return batch, idem.Internal.Batched(s, batch, new(rules.ChunkProgress))
}

// crashesAroundCommits calls fn for every write of a header, for the end, and for about as many other moments as asked.
func (l *diskLog) crashesAroundCommits(random *rand.Rand, others int, fn func(*crash)) {
	l.crashes(func(c *crash) {
		if c.at == len(l.events) || l.events[c.at].writesHeader() || random.IntN(len(l.events)) < others {
			fn(c)
		}
	})
}

func (e diskEvent) writesHeader() bool {
	return e.what == fileWrite && e.off < int64(2*os.Getpagesize())
}

// bulkWork is a crashWork of batches.
type bulkWork struct {
	crashWork
	store   *idem.BoltStore
	random  *rand.Rand
	commits []map[string]uint64 // the versions by id, at the start and after each batch
}

// batchShape decides where a batch goes.
type batchShape int

const (
	small     batchShape = iota // to the tree
	large                       // to a new run
	following                   // to the end of the newest run, because it only adds greater keys
)

// commit adds records in one batch. Unless that is following, it also replaces or removes some of the previous batch and some of any age.
func (w *bulkWork) commit(t *testing.T, shape batchShape, added int) {
	batch, s := beginBatch(w.store)
	size, prefix, runs := 15_000, "", len(hook.Runs(w.store))
	if shape == small {
		size = 5000
	}
	versions, changed := maps.Clone(w.commits[len(w.commits)-1]), make(map[string]idem.Record)
	value := func() string { return faultValue(w.random.IntN(1000), size) }
	ids := slices.SortedFunc(maps.Keys(versions), func(a, b string) int { return int(versions[b]) - int(versions[a]) })
	if shape == following {
		ids, prefix = nil, fmt.Sprintf("g%03d", len(w.commits))
	}
	var err error
	for i, id := range ids {
		switch n := w.random.IntN(len(ids)); {
		case i == 0 || n == 0:
			changed[id], err = s.Swap(t.Context(), versions[id], completed(id, value()))
		case i == 1 || n == 1:
			changed[id], err = idem.Record{}, s.Delete(t.Context(), faultKey(id), versions[id])
		}
		require.NoError(t, err)
	}
	for range added {
		id := fmt.Sprintf("%s%016x", prefix, w.random.Uint64())
		changed[id], err = s.Create(t.Context(), completed(id, value()))
		require.NoError(t, err)
	}
	issued := w.log.now()
	require.NoError(t, batch.Commit())
	require.Equal(t, shape != small, batch.NeedsMerge())
	require.Equal(t, shape == large, len(hook.Runs(w.store)) > runs)
	for id, rec := range changed {
		key := faultKey(id).String()
		w.writes[key] = append(w.writes[key], crashWrite{rec, issued, w.log.now()})
		versions[id] = rec.Version
	}
	maps.DeleteFunc(versions, func(_ string, version uint64) bool { return version == 0 })
	w.commits = append(w.commits, versions)
}

func (w *bulkWork) mergeStep(t *testing.T) (more bool) {
	more, err := idem.Internal.Engine(w.store).MergeRuns(t.Context())
	require.NoError(t, err)
	return more
}

// imageRecords returns the records that a reader finds in an image, by id.
func imageRecords(t *testing.T, d diskImage, path string) map[string]idem.Record {
	d.write(t, path)
	s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	found := make(map[string]idem.Record)
	for rec, err := range s.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		found[rec.Key.ID] = rec
	}
	require.NoError(t, s.Close())
	return found
}

// TestTortureBatchCrashStates is TestTortureCrashStates for batches and their merges, in a file that has never had a journal.
func TestTortureBatchCrashStates(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
		const oneTable, twoTables = 9, 75 // records
		path := filepath.Join(hook.MemoryDir(t), "idem.db")
		require.NoError(t, openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{})).Close())
		log, config := recordDisk(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
		w := &bulkWork{
			crashWork: crashWork{log: log, writes: make(map[string][]crashWrite)},
			store:     openFault(t, path, config), random: random, commits: []map[string]uint64{{}},
		}
		w.commit(t, small, oneTable)
		w.commit(t, large, twoTables)
		require.Len(t, hook.Runs(w.store)[0].Tables, 2)
		w.commit(t, following, twoTables)
		for i := range merge.TierRuns {
			if i%8 == 0 {
				w.commit(t, small, oneTable)
			}
			w.commit(t, large, oneTable)
		}
		require.True(t, w.mergeStep(t))
		w.commit(t, following, oneTable) // into the output of that step
		w.commit(t, large, twoTables)    // above a merge in progress
		for steps := 0; w.mergeStep(t); steps++ {
			require.Less(t, steps, 7)
		}
		require.Less(t, len(hook.Runs(w.store)), 5)
		require.NoError(t, w.store.Close())

		log.crashesAroundCommits(random, torture.Size(30, 5), func(c *crash) {
			d, versions := c.image(random), make(map[string]uint64)
			require.Nil(t, d.log)
			for id, rec := range imageRecords(t, d, path) {
				versions[id] = rec.Version
			}
			whole := slices.ContainsFunc(w.commits, func(commit map[string]uint64) bool { return maps.Equal(commit, versions) })
			require.True(t, whole, "moment %d has a part of a batch", c.at)
			w.try(t, d, path, c.at)
		})
	})
}

// TestTortureChunksOutliveTheirRecord cuts the power while Amend spans several batches and openings. Each call asks for a later expiry,
// as a renewal does.
func TestTortureChunksOutliveTheirRecord(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
		const chunks, chunkBytes = 18, engine.BulkBytes / 16
		path := filepath.Join(hook.MemoryDir(t), "idem.db")
		s, job := openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{})), completed("job", `{"stored":1}`)
		job.Kind = kind.Run
		job, err := s.Create(t.Context(), job)
		require.NoError(t, err)
		for i := range chunks {
			chunk := completed(fmt.Sprint(kind.PartTag(job.Key.String()), i), faultValue(i, chunkBytes))
			chunk.Key.Scope, chunk.Kind = kind.RunChunk, kind.RunChunk
			_, err := s.Create(t.Context(), chunk)
			require.NoError(t, err)
		}
		require.NoError(t, s.Close())

		log, config := recordDisk(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
		var progress rules.ChunkProgress
		for turn, want := range []error{engine.ErrBatchFull, engine.ErrBatchFull, nil} {
			s := openFault(t, path, config)
			batch := idem.Internal.Engine(s).NewBatch(1)
			_, err := idem.Internal.Amend(t.Context(), idem.Internal.Batched(s, batch, &progress), job, func(next *idem.Record) bool {
				next.ExpiresAt = job.ExpiresAt.AddDate(0, 0, 1+turn)
				return true
			})
			require.ErrorIs(t, err, want)
			require.NoError(t, errors.Join(batch.Commit(), s.Close()))
		}

		var expires time.Time
		log.crashesAroundCommits(random, torture.Size(20, 5), func(c *crash) {
			found := imageRecords(t, c.image(random), path)
			require.Len(t, found, 1+chunks)
			expires = found["job"].ExpiresAt
			for id, rec := range found {
				require.False(t, rec.ExpiresAt.Before(expires), "moment %d: the record outlives %s", c.at, id)
			}
		})
		require.True(t, expires.After(job.ExpiresAt))
	})
}

// batchingStore commits each write in a batch.
type batchingStore struct {
	*idem.BoltStore
	padding int // the size of three further records
}

// runPadding is a padding that makes a run.
const runPadding = 45_000

func (s batchingStore) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	return s.padded(ctx, func(to idem.Store) (idem.Record, error) { return to.Create(ctx, rec) })
}

func (s batchingStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	return s.padded(ctx, func(to idem.Store) (idem.Record, error) { return to.Swap(ctx, version, rec) })
}

func (s batchingStore) padded(ctx context.Context, write func(idem.Store) (idem.Record, error)) (idem.Record, error) {
	batch, to := beginBatch(s.BoltStore)
	rec, err := write(to)
	for i := 0; i < 3 && err == nil; i++ {
		_, err = to.Create(ctx, completed(fmt.Sprint("padding-", rec.Version, "-", i), faultValue(i, s.padding)))
	}
	if err != nil {
		return rec, err
	}
	return rec, batch.Commit()
}

// TestCrashAfterFailedSyncOfBatch is TestCrashAfterEachFailedSync for batches. The fourth is the first that replaces a key.
func TestCrashAfterFailedSyncOfBatch(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, padding := range map[string]int{"tree": runPadding / 2, "run": runPadding} {
		first := syncRole{name: name, config: idem.Internal.Visitor(idem.BoltConfig{})}
		first.wrap = func(s *idem.BoltStore) idem.Store { return batchingStore{s, padding} }
		for _, next := range torture.Size([]syncRole{first, syncService, syncReader}, []syncRole{first}) {
			t.Run(name+", then "+next.name, func(t *testing.T) {
				for n := 1; n <= 9; n++ {
					require.True(t, failNthSync(t, first, next, n, false))
				}
			})
		}
	}
}

// TestBatchConvertsAnEarlierFormat checks that the commit which converts a file can write a run.
func TestBatchConvertsAnEarlierFormat(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"../upgrade/testdata/eda1c37/killed.db", "../upgrade/testdata/ad5e184/killed.db", format2Runs} {
		t.Run(name, func(t *testing.T) {
			ctx, path := t.Context(), stored.Unpack(t, name)
			config := hook.With(idem.Internal.Visitor(idem.BoltConfig{}), engine.Hooks{Wall: func() time.Time { return killedOpened }})
			s := openFault(t, path, config)
			var want []idem.Record
			for rec, err := range s.Scan(ctx, idem.Query{}) {
				require.NoError(t, err)
				if rec.State == idem.Completed && rec.ExpiresAt.After(s.Now().Add(time.Hour)) {
					want = append(want, rec)
				}
			}
			runs := len(hook.Runs(s))
			var err error
			want[0], err = batchingStore{s, runPadding}.Swap(ctx, want[0].Version, want[0])
			require.NoError(t, err)
			require.Len(t, hook.Runs(s), runs+1)
			require.NoError(t, s.Close())

			s = openFault(t, path, config)
			for _, rec := range want {
				got, err := s.Get(ctx, rec.Key)
				require.NoError(t, err)
				require.Equal(t, rec.Version, got.Version, rec.Key)
			}
			require.NoError(t, s.Close())
			requireSound(t, path)
		})
	}
}
