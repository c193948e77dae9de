package engine

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/writer"
)

// where says which level the items of a test are in.
type where int

const (
	inTree where = iota
	inRun
	inLog
)

var places = map[string]where{"tree": inTree, "run": inRun, "log": inLog}

// hooks have a store put its items there.
func (w where) hooks() Hooks {
	if w == inTree {
		return Hooks{LogAfter: math.MaxInt}
	}
	return Hooks{LogAfter: -1}
}

// fill puts n items into the store and has them come to where they belong.
func (w where) fill(t *testing.T, db *DB, n int, expires time.Time) {
	t.Helper()
	for i := range n {
		_, _, err := db.Apply(t.Context(), Op{Key: fmt.Appendf(nil, "k%05d", i), Value: testValue(200, 7), Expires: expires, If: Absent()})
		require.NoError(t, err)
	}
	if w == inRun {
		require.NoError(t, db.Flush(t.Context()))
		require.Len(t, db.w.Current().Runs, 1)
	}
}

// get returns the error of reading a key; nil says that it holds something.
func get(t *testing.T, db *DB, key string) error {
	t.Helper()
	return db.Get(t.Context(), []byte(key), func(value, _ []byte) error {
		if value == nil {
			return errAbsent
		}
		return nil
	})
}

var errAbsent = errors.New("absent")

// TestDamagedKey damages the key of an item in a run: whoever asks for it must not be told that there is nothing, also when somebody
// has tried to merge the run.
func TestDamagedKey(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Hooks: inRun.hooks()})
	require.NoError(t, err)
	inRun.fill(t, db, 20, time.Now().Add(time.Hour))
	require.NoError(t, db.Close())
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	content = bytes.ReplaceAll(content, []byte("k00010"), []byte("k00011"))
	require.NoError(t, os.WriteFile(path, content, 0o600))

	db, err = Open(t.Context(), path, Config{Visitor: true})
	require.NoError(t, err)
	require.ErrorIs(t, get(t, db, "k00010"), storage.ErrCorrupt)
	_, err = db.merger.Step(merge.NewJob(db.w.Current().Runs))
	require.NoError(t, err)
	require.ErrorIs(t, get(t, db, "k00010"), storage.ErrCorrupt)
	require.NoError(t, db.Close())

	content = bytes.ReplaceAll(content, []byte("k00012"), []byte("k0001~"))
	require.NoError(t, os.WriteFile(path, content, 0o600))
	db, err = Open(t.Context(), path, Config{Visitor: true})
	require.NoError(t, err)
	_, err = db.merger.Step(merge.NewJob(db.w.Current().Runs))
	require.NoError(t, err)
	require.ErrorIs(t, get(t, db, "k00012"), storage.ErrCorrupt)
	require.NoError(t, db.Close())
}

// TestMissingTable has a run lack a table, which reading and checking both tell.
func TestMissingTable(t *testing.T) {
	t.Parallel()
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Hooks: inRun.hooks()})
	require.NoError(t, err)
	inRun.fill(t, db, 20, time.Now().Add(time.Hour))
	table := db.w.Current().Runs[0].Tables[0]
	require.NoError(t, db.w.Update(writer.Bulk, func(tx *format.Tx) error {
		_, err := table.Drop(tx.Raw)
		return err
	}, nil))
	require.ErrorIs(t, get(t, db, "k00010"), storage.ErrCorrupt)
	var found []error
	_, err = db.Check(t.Context(), recovery.Checker{
		Report: func(area recovery.Area, _ []byte, problem error) {
			require.Equal(t, recovery.AreaRuns, area)
			found = append(found, problem)
		},
		Item: func(_, _ []byte) error { return nil },
	})
	require.NoError(t, err)
	require.Len(t, found, 1)
	require.ErrorIs(t, found[0], run.ErrGone)
	require.NoError(t, db.Close())
}

// TestVisitorLeavesWhatRanOut has items run out while no service is up. A visitor must leave them to the service, which serves them
// for the grace, wherever they are.
func TestVisitorLeavesWhatRanOut(t *testing.T) {
	t.Parallel()
	for name, w := range places {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				path, began := filepath.Join(t.TempDir(), "idem.db"), time.Now()
				open := func(after time.Duration, c Config) *DB {
					time.Sleep(time.Until(began.Add(after)))
					c.SegmentBytes, c.Grace.Period = 1<<16, 15*time.Minute
					db, err := Open(t.Context(), path, c)
					require.NoError(t, err)
					return db
				}
				db := open(0, Config{Hooks: w.hooks()})
				w.fill(t, db, 100, began.Add(time.Hour))
				if w == inLog {
					db.w.Health.Poison(storage.ErrClosed) // as if it was killed
				}
				_ = db.Close()

				db = open(2*time.Hour, Config{Visitor: true})
				_, err := db.Expire(t.Context(), 1000)
				require.NoError(t, err)
				if runs := db.w.Current().Runs; len(runs) > 0 {
					_, err := db.merger.Step(merge.NewJob(runs))
					require.NoError(t, err)
				}
				require.NoError(t, db.Close())

				db = open(2*time.Hour+time.Minute, Config{Hooks: w.hooks()})
				require.NoError(t, get(t, db, "k00005"))
				require.NoError(t, db.Close())
			})
		})
	}
}

// counter has counts for one commit.
type counter struct{ take format.Counts }

func (c *counter) Take(bool) (taken format.Counts) {
	taken, c.take = c.take, format.Counts{}
	return taken
}

func (c *counter) Pending() bool                   { return !c.take.Empty() }
func (c *counter) AddKey(sum, delta []byte) []byte { return append(bytes.Clone(sum), delta...) }
func (c *counter) AddHour(_, delta []byte) []byte  { return delta }

// TestCountsGoWithTheirItem has an item run out before it is flushed: nobody would ever drop its counts in the file.
func TestCountsGoWithTheirItem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &counter{}
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 20, Counter: c, Hooks: inLog.hooks()})
		require.NoError(t, err)
		inLog.fill(t, db, 2, time.Now().Add(time.Minute))
		c.take = format.Counts{Keys: map[string][]byte{"k00000": []byte("1"), "later": []byte("2")}}
		_, _, err = db.Apply(t.Context(), Op{Key: []byte("later"), Value: testValue(100, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
		require.NoError(t, err)
		time.Sleep(2 * time.Minute)
		require.NoError(t, db.Flush(t.Context()))
		var counted []string
		require.NoError(t, db.w.File.View(func(tx *bolt.Tx) error {
			return tx.Bucket(format.BucketCounts).ForEach(func(key, _ []byte) error { counted = append(counted, string(key)); return nil })
		}))
		require.Empty(t, counted, "the counts of a new item begin when it is there")
		require.NoError(t, db.Close())
	})
}
