package engine

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/txn"
)

// TestCountsOfRenewedItem has the counts of two items in the file. One of the items is renewed before it runs out: when the run with
// its old value is merged its counts must stay, wherever the new value is.
func TestCountsOfRenewedItem(t *testing.T) {
	t.Parallel()
	for name, w := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := &counter{}
				db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Counter: c, Hooks: inLog.hooks()})
				require.NoError(t, err)
				inLog.fill(t, db, 2, time.Now().Add(time.Minute))
				hour := time.Now().Add(time.Hour)
				c.take = format.Counts{Keys: map[string][]byte{"k00000": []byte("1"), "k00001": []byte("2")}}
				_, _, err = db.Apply(t.Context(), Op{Key: []byte("other"), Value: testValue(100, 7), Expires: hour, If: Absent()})
				require.NoError(t, err)
				require.NoError(t, db.Flush(t.Context()))

				if w == inTree {
					_, err = db.Update(t.Context(), func(tx *txn.Tx) error { return tx.Set([]byte("k00000"), testValue(100, 7), hour) })
				} else {
					_, _, err = db.Apply(t.Context(), Op{Key: []byte("k00000"), Value: testValue(100, 7), Expires: hour, If: At(1)})
				}
				require.NoError(t, err)
				if w == inRun {
					require.NoError(t, db.Flush(t.Context()))
				}
				require.NoError(t, db.Get(t.Context(), []byte("k00000"), func(_, counts []byte) error {
					require.Equal(t, "1", string(counts))
					return nil
				}))
				time.Sleep(2 * time.Minute)
				runs := db.w.Current().Runs
				_, err = db.merger.Step(merge.NewJob(runs[len(runs)-1:]))
				require.NoError(t, err)
				counted := map[string]string{}
				require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
					return tx.Bucket(format.BucketCounts).ForEach(func(key, sum []byte) error {
						counted[string(key)] = string(format.StoredNotes.Open(key, sum))
						return nil
					})
				}))
				require.Equal(t, map[string]string{"k00000": "1"}, counted)
				require.NoError(t, db.Close())
			})
		})
	}
}

// TestHoursAreDropped: the counts of an hour go with those of one that is two weeks later.
func TestHoursAreDropped(t *testing.T) {
	t.Parallel()
	c := &counter{}
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Counter: c, Hooks: inTree.hooks()})
	require.NoError(t, err)
	for i, hour := range []int64{1000, 1001, 1001 + format.HoursKept} {
		c.take = format.Counts{Hours: map[int64]format.HourCounts{hour: format.HourCounts("1")}}
		_, _, err = db.Apply(t.Context(), Op{Key: []byte{byte(i)}, Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
	}
	var hours []int64
	require.NoError(t, db.Reader().HourCounts(t.Context(), func(hour int64, _ []byte) error { hours = append(hours, hour); return nil }))
	require.Equal(t, []int64{1001, 1001 + format.HoursKept}, hours)
	require.NoError(t, db.Close())
}

// TestTooManyCounts has more counts than a segment of the log has room for: they are lost in a crash, and nothing else is.
func TestTooManyCounts(t *testing.T) {
	t.Parallel()
	path, c := filepath.Join(t.TempDir(), "idem.db"), &counter{}
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Counter: c, Hooks: inLog.hooks()})
	require.NoError(t, err)
	inLog.fill(t, db, 2, time.Now().Add(time.Hour))
	counts := func(db *DB) (size int) {
		require.NoError(t, db.Get(t.Context(), []byte("k00000"), func(value, counts []byte) error {
			require.NotNil(t, value)
			size = len(counts)
			return nil
		}))
		return size
	}
	renew := func(version uint64, size int) {
		c.take.Keys = map[string][]byte{"k00000": make([]byte, size)}
		_, _, err = db.Apply(t.Context(), Op{Key: []byte("k00001"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: At(version)})
		require.NoError(t, err)
	}
	renew(2, 100)
	renew(3, 1<<16)
	require.Equal(t, 100+(1<<16), counts(db))
	db.w.Health.Poison(storage.ErrClosed) // as if it was killed
	_ = db.Close()
	db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Counter: c})
	require.NoError(t, err)
	require.Equal(t, 100, counts(db))
	require.NoError(t, db.Close())
}

// TestCountsInTree: without a log, the counts of an item are put beside it at once, and those of none are dropped.
func TestCountsInTree(t *testing.T) {
	t.Parallel()
	c := &counter{}
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Counter: c, Hooks: inTree.hooks()})
	require.NoError(t, err)
	inTree.fill(t, db, 1, time.Now().Add(time.Hour))
	c.take.Keys = map[string][]byte{"k00000": []byte("1"), "none": []byte("2")}
	_, _, err = db.Apply(t.Context(), Op{Key: []byte("other"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
	require.NoError(t, err)
	for key, want := range map[string]string{"k00000": "1", "none": "", "other": ""} {
		require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
			require.Equal(t, want, string(format.StoredNotes.Open([]byte(key), tx.Bucket(format.BucketCounts).Get([]byte(key)))), key)
			return nil
		}))
	}
	require.NoError(t, db.Close())
}

// TestCountsAfterCrash: a new item begins without the counts of an earlier one under its key, also when the log is read again.
func TestCountsAfterCrash(t *testing.T) {
	t.Parallel()
	path, c := filepath.Join(t.TempDir(), "idem.db"), &counter{}
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Counter: c, Hooks: inLog.hooks()})
	require.NoError(t, err)
	inLog.fill(t, db, 1, time.Now().Add(time.Hour))
	c.take.Keys = map[string][]byte{"k00000": []byte("1")}
	_, _, err = db.Apply(t.Context(), Op{Key: []byte("other"), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
	require.NoError(t, err)
	_, _, err = db.Apply(t.Context(), Op{Key: []byte("k00000"), If: At(1)})
	require.NoError(t, err)
	inLog.fill(t, db, 1, time.Now().Add(time.Hour))
	db.w.Health.Poison(storage.ErrClosed) // as if it was killed
	_ = db.Close()
	db, err = Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Counter: c})
	require.NoError(t, err)
	require.NoError(t, db.Get(t.Context(), []byte("k00000"), func(value, counts []byte) error {
		require.NotNil(t, value)
		require.Empty(t, counts)
		return nil
	}))
	require.NoError(t, db.Close())
}
