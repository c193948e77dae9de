package store_test

import (
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// These tests interrupt the commits that store what is derived from the records: the hashes for
// the routing filter, and the packs of the census. Time is simulated.

// derivedCase is work on a store, during which such commits are made.
type derivedCase struct {
	runs, keys int  // of the store before the work, and of each run
	old        bool // its tables have no hashes
	visitor    bool
	do         func(*derivedWork)
	reached    func(*derivedWork) bool // reports whether undisturbed work has made those commits
}

func derivedCases() map[string]derivedCase {
	const keys = 2 * format.LeastPacked
	isFolded := func(w *derivedWork) bool {
		folded, added := packCounts(w.t, w.store)
		return folded == 2*keys && added == 0
	}
	return map[string]derivedCase{
		"a flush and a merge store hashes": {
			runs: merge.TierRuns - 1, keys: torture.Size(272, 20),
			do: func(w *derivedWork) { w.change(w.store, 40, 10); w.flush() },
			reached: func(w *derivedWork) bool {
				return len(hook.Runs(w.store)) == 1 && len(hook.Runs(w.store)[0].Tables) == torture.Size(2, 1)
			},
		},
		"a service adds hashes to old tables": {
			runs: 10, keys: 30, old: true, // that takes two commits
			do:      func(w *derivedWork) { w.change(w.store, 2, 2) },
			reached: func(w *derivedWork) bool { return tablesWithoutHashes(w.t, w.store) == 0 },
		},
		"a flush folds the census": {
			runs: 2, keys: keys, reached: isFolded,
			do: func(w *derivedWork) { w.change(w.store, keys/2, keys/2); w.flush() },
		},
		"a batch folds the census": {
			runs: 2, keys: keys, reached: isFolded, visitor: true,
			do: func(w *derivedWork) { w.changeInBatch(keys/2, keys/2) },
		},
	}
}

// derivedWork is a crashWork whose records each expire in a minute of their own.
type derivedWork struct {
	crashWork
	t           *testing.T
	store       *idem.BoltStore
	first       time.Time // the expiry of key 0
	next, freed int       // how many keys it has tried to add, and to delete
}

func derivedConfig() idem.BoltConfig {
	c := hook.WithJournal(crashConfig)
	c.SegmentBytes = 256 << 10
	return c
}

// prepare returns the store before the work, and what was done to it.
func (c derivedCase) prepare(t *testing.T, path string) (diskImage, *derivedWork) {
	w := &derivedWork{t: t, store: openFault(t, path, derivedConfig()), first: time.Now().Add(24 * time.Hour).Truncate(time.Minute)}
	w.log, w.writes = new(diskLog), make(map[string][]crashWrite)
	for range c.runs {
		w.change(w.store, c.keys, 0)
		w.flush()
	}
	require.Len(t, hook.Runs(w.store), c.runs)
	runs := hook.Runs(w.store)
	require.NoError(t, w.store.Close())
	if c.old {
		removeHashes(t, path, runs)
	}
	return readDisk(t, path), w
}

// start opens a copy of the prepared store, and records its writes. fail, unless nil, may reject those of the file.
func (c derivedCase) start(before *derivedWork, d diskImage, path string, fail func(off int64) error) *derivedWork {
	t, config := before.t, derivedConfig()
	if c.visitor {
		config = idem.Internal.Visitor(crashConfig)
	}
	d.write(t, path)
	w := &derivedWork{t: t, first: before.first, next: before.next}
	w.writes = maps.Clone(before.writes)
	w.log, config = recordDisk(t, path, config)
	if fail != nil {
		hook.Of(&config).Tap = func(db *bolt.DB, log *wal.Config) {
			w.log.tap(db, log)
			hookWrites(t, db, func(next pwrite, b []byte, off int64) (int, error) {
				if err := fail(off); err != nil {
					return 0, err
				}
				return next(b, off)
			})
		}
	}
	w.store = openFault(t, path, config)
	return w
}

// change adds keys, and deletes the oldest ones. A full disk may reject any of that.
func (w *derivedWork) change(to idem.Store, added, deleted int) {
	note := func(key idem.Key, issued int, rec idem.Record, err error) {
		if err != nil {
			require.ErrorIs(w.t, err, idem.ErrFull)
			return
		}
		w.writes[key.String()] = append(w.writes[key.String()], crashWrite{rec, issued, w.log.now()})
	}
	for range added {
		rec, issued := completed(scatteredKey(w.next).ID, faultValue(w.next, 20)), w.log.now()
		rec.ExpiresAt = w.first.Add(time.Duration(w.next) * time.Minute)
		created, err := to.Create(w.t.Context(), rec)
		note(rec.Key, issued, created, err)
		w.next++
	}
	for range deleted {
		key, issued := scatteredKey(w.freed), w.log.now()
		note(key, issued, idem.Record{}, to.Delete(w.t.Context(), key, w.writes[key.String()][0].rec.Version))
		w.freed++
	}
}

// changeInBatch is change in one commit.
func (w *derivedWork) changeInBatch(added, deleted int) {
	batch, to := beginBatch(w.store)
	before := maps.Clone(w.writes)
	w.change(to, added, deleted)
	if err := batch.Commit(); err != nil {
		require.ErrorIs(w.t, err, idem.ErrFull)
		w.writes = before
	}
	for key, writes := range w.writes {
		if len(writes) > len(before[key]) {
			writes[len(writes)-1].acked = w.log.now()
		}
	}
}

func (w *derivedWork) flush() {
	if err := hook.WaitForMerge(w.store); err != nil {
		require.ErrorIs(w.t, err, idem.ErrFull)
	}
}

// requireAnswers requires of a store what verify does, but looks each key up. It returns how many records expire when.
func (w *derivedWork) requireAnswers(s *idem.BoltStore, at int) (expiries map[int64]int64) {
	t, expiries := w.t, make(map[int64]int64)
	for i := range w.next {
		key := scatteredKey(i)
		rec, err := s.Get(t.Context(), key)
		if !errors.Is(err, idem.ErrNotFound) {
			require.NoError(t, err)
			expiries[rec.ExpiresAt.UnixMicro()]++
		}
		w.requirePossible(t, key.String(), w.writes[key.String()], rec, at)
	}
	requireCounted(t, s, len(expiries))
	return expiries
}

// requireRecovers opens a store as a service, which must route it and leave all hashes and an exact census.
func (w *derivedWork) requireRecovers(path string, at int) {
	t := w.t
	s := openFault(t, path, derivedConfig())
	hook.WaitForRouting(t, s)
	expiries := w.requireAnswers(s, at)
	require.Zero(t, tablesWithoutHashes(t, s), "moment %d", at)
	require.NoError(t, databaseOf(s).View(func(tx *bolt.Tx) error {
		var entries format.CensusEntries
		err := tx.Bucket(format.BucketCensus).ForEach(func(key, stored []byte) error {
			require.True(t, entries.Add(key, stored))
			return nil
		})
		counted := make(map[int64]int64)
		for until, tally := range entries.Sum() {
			counted[until] = tally.Items
		}
		require.True(t, maps.Equal(expiries, counted), "the census at moment %d", at)
		return err
	}))
	require.NoError(t, s.Close())
}

// requireCounted requires a sound store with that many records.
func requireCounted(t *testing.T, s *idem.BoltStore, records int) {
	t.Helper()
	info, err := s.Info(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, records, info.Records)
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Zero(t, report.Problems, "%v", report.Findings)
}

// removeHashes makes the tables of a closed store those of an earlier release.
func removeHashes(t *testing.T, path string, runs run.Set) {
	t.Helper()
	inFile(t, path, func(tx *bolt.Tx) error {
		for _, r := range runs {
			for _, table := range r.Tables {
				require.NoError(t, tx.Bucket([]byte(run.FiltersBucket)).Delete(table.HashesKey()))
			}
		}
		return nil
	})
}

func tablesWithoutHashes(t *testing.T, s *idem.BoltStore) (n int) {
	t.Helper()
	require.NoError(t, databaseOf(s).View(func(tx *bolt.Tx) error {
		for _, r := range hook.Runs(s) {
			for _, table := range r.Tables {
				hashes, err := table.StoredHashes(checked.Root(tx))
				if require.NoError(t, err); hashes == nil {
					n++
				}
			}
		}
		return nil
	}))
	return n
}

// packCounts returns how many intervals the last fold of the census has left, and how many were added in packs since.
func packCounts(t *testing.T, s *idem.BoltStore) (folded, added uint64) {
	t.Helper()
	require.NoError(t, databaseOf(s).View(func(tx *bolt.Tx) error {
		stored := tx.Bucket(format.BucketCensus).Get([]byte("packed"))
		require.NotNil(t, stored, "the census has no packs")
		folded, added = binary.BigEndian.Uint64(stored[1:]), binary.BigEndian.Uint64(stored[9:]) // after the mark of a sealed statistic
		return nil
	}))
	return folded, added
}

// TestTortureHashesAndPacksCrashStates is TestTortureCrashStates for derivedCases.
func TestTortureHashesAndPacksCrashStates(t *testing.T) {
	t.Parallel()
	for name, c := range derivedCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
				synctest.Test(t, func(t *testing.T) {
					path := filepath.Join(hook.MemoryDir(t), "idem.db")
					image, before := c.prepare(t, path)
					w := c.start(before, image, path, nil)
					c.do(w)
					time.Sleep(time.Second)
					require.True(t, c.reached(w))
					require.NoError(t, w.store.Close())
					w.log.crashesAroundCommits(random, torture.Size(10, 4), func(c *crash) {
						c.image(random).write(t, path)
						w.requireRecovers(path, c.at)
					})
				})
			})
		})
	}
}

// TestHashesAndPacksMeetAFullDisk lets the disk fill up within each commit of derivedCases.
func TestHashesAndPacksMeetAFullDisk(t *testing.T) {
	t.Parallel()
	for name, c := range derivedCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(hook.MemoryDir(t), "idem.db")
				image, before := c.prepare(t, path)
				commits := 0
				for c.fillAfter(commits, before, image, path) {
					commits++
				}
				require.Positive(t, commits)
			})
		})
	}
}

// fillAfter does the work on a disk that takes so many commits, and one page of the next. It reports whether that was too little.
func (c derivedCase) fillAfter(commits int, before *derivedWork, image diskImage, path string) bool {
	t := before.t
	var limited, rejected atomic.Bool
	var begun, pages atomic.Int64 // commits, and pages of the last one
	w := c.start(before, image, path, func(off int64) error {
		switch {
		case !limited.Load():
		case off < int64(2*os.Getpagesize()): // a header is overwritten in place
			pages.Store(0)
		case pages.Add(1) == 1:
			begun.Add(1)
		case begun.Load() > int64(commits):
			rejected.Store(true)
			return syscall.ENOSPC
		}
		return nil
	})
	limited.Store(true)
	c.do(w)
	time.Sleep(time.Second)
	if !c.visitor {
		hook.WaitForRouting(t, w.store)
	}
	w.requireAnswers(w.store, w.log.now())
	require.True(t, rejected.Load() || c.reached(w))

	limited.Store(false)
	time.Sleep(time.Minute)
	keys := len(w.writes)
	w.change(w.store, 1, 0)
	require.Len(t, w.writes, keys+1, "there is space again")
	if require.NoError(t, hook.WaitForMerge(w.store)); !c.visitor {
		hook.WaitForRouting(t, w.store)
	}
	w.requireAnswers(w.store, w.log.now())
	require.NoError(t, w.store.Close())
	w.requireRecovers(path, w.log.now())
	return rejected.Load()
}
