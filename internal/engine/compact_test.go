package engine

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
)

// TestCompactionsOverlap begins to merge two runs and goes on with another pair, as after a restart. What the first has removed must
// not come back with the second, which is not as far.
func TestCompactionsOverlap(t *testing.T) {
	t.Parallel()
	db, err := openLoadingLists(t, filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 8 << 20, Hooks: Hooks{
		LogAfter: -1,
		Tap: func(db *bolt.DB, c *wal.Config) {
			db.NoSync, c.Sync = true, func(*os.File) error { return nil } // for speed
		},
	}})
	require.NoError(t, err)
	db.merger.Stop()
	versions := make(map[string]uint64)
	fill := func(prefix string) {
		for i := range 5000 { // more than a table has
			key := fmt.Sprintf("%s%04d", prefix, i)
			versions[key], _, err = db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
			require.NoError(t, err)
		}
		require.NoError(t, db.Flush(t.Context()))
	}
	fill("a")
	fill("k")
	for i := range 200 {
		key := fmt.Sprintf("k%04d", 4000+i)
		_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), If: At(versions[key])})
		require.NoError(t, err)
	}
	require.NoError(t, db.Flush(t.Context()))
	runs := db.w.Current().Runs
	require.Len(t, runs, 3)
	for _, pair := range []merge.Job{merge.NewJob(runs[:2]), merge.NewJob(runs[1:])} {
		more, err := db.merger.Step(pair)
		require.NoError(t, err)
		require.True(t, more)
		for i := range 200 {
			require.ErrorIs(t, get(t, db, fmt.Sprintf("k%04d", 4000+i)), errAbsent)
		}
		for _, key := range []string{"a0000", "a4999", "k0000", "k3999", "k4200", "k4999"} {
			require.NoError(t, get(t, db, key))
		}
		items := 0
		for _, r := range db.w.Current().Runs {
			for _, table := range r.Tables {
				items += table.Items
			}
		}
		require.LessOrEqual(t, items, 2*5000+200, "what has been merged goes at once")
	}
	require.NoError(t, db.Close())
}

// TestMergeInSteps merges two runs of several tables each. Every step goes on with the run that the one before has begun, and everything
// can be found in between.
func TestMergeInSteps(t *testing.T) {
	t.Parallel()
	db, err := openLoadingLists(t, filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 8 << 20, Hooks: Hooks{
		LogAfter: -1,
		Tap: func(db *bolt.DB, c *wal.Config) {
			db.NoSync, c.Sync = true, func(*os.File) error { return nil } // for speed
		},
	}})
	require.NoError(t, err)
	db.merger.Stop()
	for parity := range 2 {
		for i := range 5000 { // more than a table has
			key := fmt.Appendf(nil, "k%05d", 2*i+parity)
			_, _, err = db.Apply(t.Context(), Op{Key: key, Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
			require.NoError(t, err)
		}
		require.NoError(t, db.Flush(t.Context()))
	}
	job, steps := merge.NewJob(db.w.Current().Runs), 0
	for more := true; more; steps++ {
		more, err = db.merger.Step(job)
		require.NoError(t, err)
		for i := range 100 {
			require.NoError(t, get(t, db, fmt.Sprintf("k%05d", 100*i)))
		}
	}
	require.Greater(t, steps, 2)
	runs := db.w.Current().Runs
	require.Len(t, runs, 1)
	items := 0
	for _, table := range runs[0].Tables {
		items += table.Items
	}
	require.Equal(t, 10_000, items)
	info, err := db.Info(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 10_000, info.Items)
	require.Equal(t, 1, info.Runs)
	require.Len(t, runs[0].Tables, info.Tables)
	require.NoError(t, db.Close())
}

// TestMergingWaitsForSpace has a service with much to merge find no space for a while.
func TestMergingWaitsForSpace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var db *DB
		refused := 0
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), Config{SegmentBytes: 1 << 16, Hooks: Hooks{
			LogAfter: -1,
			Commit: func(commit func() error) error {
				if db != nil && len(db.w.Current().Runs) == merge.TierRuns && refused < 3 {
					refused++
					return boltfile.ErrNoSpace
				}
				return commit()
			},
		}})
		require.NoError(t, err)
		for i := range merge.TierRuns {
			_, _, err := db.Apply(t.Context(), Op{Key: fmt.Appendf(nil, "k%d", i), Value: testValue(30, 7), Expires: time.Now().Add(time.Hour), If: Absent()})
			require.NoError(t, err)
			require.NoError(t, db.Flush(t.Context()))
		}
		time.Sleep(4 * merge.Retry)
		synctest.Wait()
		require.Equal(t, 3, refused)
		require.Len(t, db.w.Current().Runs, 1)
		require.NoError(t, get(t, db, "k0"))
		require.NoError(t, db.Close())
	})
}

// TestPickCompaction: runs are merged when there are many of about one size, or when much of what they take has run out.
func TestPickCompaction(t *testing.T) {
	t.Parallel()
	const mb = 1 << 20
	type sized struct{ bytes, over int64 } // over: how many eighths have run out; -1 for a single item
	small := sized{mb / 8, 0}
	smalls := func(n int) []sized { return slices.Repeat([]sized{small}, n) }
	from := func(first uint64) (c merge.Job) {
		for i := range uint64(merge.TierRuns) {
			c = append(c, first+i)
		}
		return c
	}
	tests := map[string]struct {
		runs    []sized // the newest first
		urgency merge.Urgency
		visitor bool
		want    merge.Job // indexes of runs
	}{
		"none":                          {},
		"few":                           {runs: smalls(merge.TierRuns - 1)},
		"many":                          {runs: smalls(merge.TierRuns), want: from(0)},
		"many tiny ones":                {runs: slices.Repeat([]sized{{100, 0}}, merge.TierRuns), want: from(0)},
		"many, after a larger one":      {runs: append([]sized{{3 * mb, 0}}, smalls(merge.TierRuns)...), want: from(1)},
		"many, before a larger one":     {runs: append(smalls(merge.TierRuns), sized{3 * mb, 0}), want: from(0)},
		"few on both sides of a larger": {runs: append(append(smalls(3), sized{3 * mb, 0}), smalls(3)...)},
		"many of the next size":         {runs: append(append(smalls(merge.TierRuns/2), sized{3 * mb, 0}), smalls(merge.TierRuns/2-1)...), want: from(0)},
		"nearly all of one":             {runs: []sized{small, {mb / 8, 7}, {100 * mb, 0}}, want: merge.Job{1}},
		"most of one, little of all":    {runs: []sized{small, {mb / 8, 6}, {100 * mb, 0}}},
		"more than a quarter of all":    {runs: []sized{{8 * mb, 2}, {8 * mb, 3}, {8 * mb, 2}}, want: merge.Job{1}},
		"a quarter of all":              {runs: []sized{{8 * mb, 2}, {8 * mb, 2}}},
		"an item":                       {runs: []sized{small, {mb, -1}}},
		"an item, asked for":            {runs: []sized{small, {mb, -1}}, urgency: merge.Eager, want: merge.Job{1}},
		"an item of a large one":        {runs: []sized{small, {mb + 8, -1}}, urgency: merge.Eager},
		"the same in a tool":            {runs: []sized{small, {mb + 8, -1}}, urgency: merge.Eager, visitor: true, want: merge.Job{1}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var runs run.Set
			for i, r := range tt.runs {
				table := &run.Table{Bytes: r.bytes}
				for eighth := range int64(len(table.Ends)) {
					table.Ends[eighth] = math.MaxInt64
					if eighth == 0 && r.over != 0 || eighth > 0 && eighth <= r.over {
						table.Ends[eighth] = 1
					}
				}
				runs = append(runs, &run.Run{ID: uint64(i), Tables: []*run.Table{table}})
			}
			r := view.NewReader(nil, &format.Stored{Runs: runs}, &view.Journal{}, clock.New(time.Now(), clock.State{}, 0, false), view.Rules{})
			db := &DB{merger: merge.New(&writer.Writer{Reader: r, Config: writer.Config{Visitor: tt.visitor}})}
			require.Equal(t, tt.want, db.merger.Pick(tt.urgency))
		})
	}
}
