package engine

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

const routedKeys = 300 // in each flush

func routedKey(flush, i int) []byte { return fmt.Appendf(nil, "k%04d-%d", i, flush) }

func openRouted(t *testing.T, path string) *DB {
	t.Helper()
	db, err := Open(t.Context(), path, Config{SegmentBytes: 2 << 20, Hooks: Hooks{LogAfter: -1, Tap: withoutSyncs}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

// flushKeys adds one run.
func flushKeys(t *testing.T, db *DB, flush int, expires func(i int) time.Time) {
	t.Helper()
	for i := range routedKeys {
		_, _, err := db.Apply(t.Context(), Op{Key: routedKey(flush, i), Value: testValue(100, 7), Expires: expires(i), If: Absent(), Relaxed: true})
		require.NoError(t, err)
	}
	require.NoError(t, db.Flush(t.Context()))
}

func inADay(int) time.Time { return time.Now().Add(24 * time.Hour) }

// requireRouted lets the background finish, and looks up every key.
func requireRouted(t *testing.T, db *DB, flushes int) {
	t.Helper()
	time.Sleep(time.Second)
	runs := db.w.Current().Runs
	require.NotEmpty(t, runs)
	require.False(t, slices.ContainsFunc(runs, func(r *run.Run) bool { return !r.IsRouted() }))
	for i := range flushes * routedKeys {
		require.NotNil(t, storedValue(t, db, routedKey(i/routedKeys, i%routedKeys)))
	}
}

func storedValue(t *testing.T, db *DB, key []byte) (value []byte) {
	t.Helper()
	require.NoError(t, db.Get(t.Context(), key, func(stored, _ []byte) error { value = bytes.Clone(stored); return nil }))
	return value
}

// The keys outgrow the first filter, and pass through several merges.
func TestServiceRoutesAllRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const flushes = 4*merge.TierRuns + 3
		path := filepath.Join(t.TempDir(), "idem.db")
		db := openRouted(t, path)
		for flush := range flushes {
			flushKeys(t, db, flush, inADay)
			if flush%7 == 0 {
				requireRouted(t, db, flush+1)
			}
		}
		requireRouted(t, db, flushes) // so that no merge is left for the next opening
		require.NoError(t, db.Close())
		db = openRouted(t, path)
		requireRouted(t, db, flushes)
		require.False(t, db.w.HasCommitted(), "the stored hashes suffice")
	})
}

func TestEveryKeyIsFoundDuringARoutedMerge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const flushes = merge.TierRuns - 1
		db := openRouted(t, filepath.Join(t.TempDir(), "idem.db"))
		for flush := range flushes {
			flushKeys(t, db, flush, inADay)
		}
		requireRouted(t, db, flushes)
		db.merger.Stop() // so the output can only inherit its route
		job, steps := merge.NewJob(db.w.Current().Runs), 0
		for more := true; more; steps++ {
			var err error
			more, err = db.merger.Step(job)
			require.NoError(t, err)
			requireRouted(t, db, flushes)
		}
		require.Greater(t, steps, 1)
	})
}

func TestWrongHashesOnlyCostTime(t *testing.T) {
	t.Parallel()
	type change func(tx *bolt.Tx, table, other *run.Table) error
	filters := func(tx *bolt.Tx) *bolt.Bucket { return tx.Bucket([]byte(run.FiltersBucket)) }
	for name, c := range map[string]struct {
		change   change
		reported bool
		trusted  bool // the checksum is right, which only a fault of the writer explains
	}{
		"of an earlier release": {change: func(tx *bolt.Tx, table, _ *run.Table) error { return filters(tx).Delete(table.HashesKey()) }},
		"a flipped bit": {reported: true, change: func(tx *bolt.Tx, table, _ *run.Table) error {
			stored := bytes.Clone(filters(tx).Get(table.HashesKey()))
			stored[len(stored)/2] ^= 1
			return filters(tx).Put(table.HashesKey(), stored)
		}},
		"of another table": {reported: true, change: func(tx *bolt.Tx, table, other *run.Table) error {
			return filters(tx).Put(table.HashesKey(), bytes.Clone(filters(tx).Get(other.HashesKey())))
		}},
		"of an earlier table with that number": {reported: true, change: func(tx *bolt.Tx, table, _ *run.Table) error {
			return (&run.Table{ID: table.ID}).SaveHashes(tx, make(run.Hashes, table.Items))
		}},
		"of other keys": {reported: true, trusted: true, change: func(tx *bolt.Tx, table, _ *run.Table) error {
			return table.SaveHashes(tx, make(run.Hashes, table.Items))
		}},
	} {
		for _, compacts := range slices.Compact([]bool{c.trusted, true}) {
			t.Run(fmt.Sprint(name, ", compacted ", compacts), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					path := filepath.Join(t.TempDir(), "idem.db")
					db := openRouted(t, path)
					flushKeys(t, db, 0, inADay)
					flushKeys(t, db, 1, inADay)
					table, other := db.w.Current().Runs[0].Tables[0], db.w.Current().Runs[1].Tables[0]
					require.NoError(t, db.Close())
					raw, err := bolt.Open(path, 0o600, nil)
					require.NoError(t, err)
					require.NoError(t, raw.Update(func(tx *bolt.Tx) error { return c.change(tx, table, other) }))
					require.NoError(t, raw.Close())

					db = openRouted(t, path)
					_, found := checkAll(t, db)
					require.Equal(t, c.reported, len(found) > 0, "%v", found)
					if compacts {
						require.NoError(t, db.Shrink(t.Context(), func(int64, int64) {}))
						_, found = checkAll(t, db)
						require.Empty(t, found)
					}
					requireRouted(t, db, 2)
					require.NoError(t, db.w.File.Read(func(root pagewalk.Bucket) error {
						hashes, err := table.StoredHashes(root)
						require.Contains(t, hashes, run.ShortHash(routedKey(1, 7)), "the service has stored them again")
						return err
					}))
				})
			})
		}
	}
}

// A claim expires long after its result, which is in the next run.
func TestExpiredRunIsDroppedWhole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openRouted(t, filepath.Join(t.TempDir(), "idem.db"))
		began, claim := time.Now(), []byte("k0100-claim")
		expiries := func(flush int) func(int) time.Time {
			return func(i int) time.Time { return began.Add(time.Duration(1+flush*routedKeys+i) * time.Second) }
		}
		version, _, err := db.Apply(t.Context(), Op{Key: claim, Value: testValue(50, 1), Expires: inADay(0), If: Absent()})
		require.NoError(t, err)
		flushKeys(t, db, 0, expiries(0))
		version, _, err = db.Apply(t.Context(), Op{Key: claim, Value: testValue(50, 2), Expires: expiries(1)(0), If: At(version)})
		require.NoError(t, err)
		const flushes = 8
		for flush := 1; flush < flushes; flush++ {
			flushKeys(t, db, flush, expiries(flush))
		}
		newest := db.w.Current().Runs[0].Tables[0].ID
		for len(db.w.Current().Runs) > flushes-3 {
			require.Less(t, time.Since(began), 4*routedKeys*time.Second)
			time.Sleep(10 * time.Second)
			db.merger.Wake()
			synctest.Wait()
			for _, r := range db.w.Current().Runs {
				require.LessOrEqual(t, r.Tables[0].ID, newest, "a table was rewritten")
			}
			if value := storedValue(t, db, claim); value != nil {
				require.Equal(t, version, item.Version(value))
			}
		}
		require.Nil(t, storedValue(t, db, claim))
	})
}

// The result's run expires first, so a tombstone must hide the claim until that goes too.
func TestDroppedResultNeverExposesItsClaim(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openRouted(t, filepath.Join(t.TempDir(), "idem.db"))
		claim, soon := []byte("k0100-claim"), time.Now().Add(time.Minute)
		version, _, err := db.Apply(t.Context(), Op{Key: claim, Value: testValue(50, 1), Expires: inADay(0), If: Absent()})
		require.NoError(t, err)
		flushKeys(t, db, 0, inADay)
		_, _, err = db.Apply(t.Context(), Op{Key: claim, Value: testValue(50, 2), Expires: soon, If: At(version)})
		require.NoError(t, err)
		flushKeys(t, db, 1, func(int) time.Time { return soon })
		time.Sleep(time.Hour)
		db.merger.Wake()
		requireRouted(t, db, 1)
		require.EqualValues(t, routedKeys+2, db.w.Current().Runs.Items(), "the claim and its tombstone remain")
		require.Nil(t, storedValue(t, db, claim))
	})
}
