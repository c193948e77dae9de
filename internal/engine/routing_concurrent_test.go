package engine

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/run"
)

// The keys outgrow the first filter. Time is real, because readers that never pause would stop a bubble's clock.
func TestLookupsRaceWithRouting(t *testing.T) {
	t.Parallel()
	const flushes = 4*merge.TierRuns + 3
	db := openRouted(t, filepath.Join(t.TempDir(), "idem.db"))
	waitForRouting := func() {
		require.Eventually(t, func() bool {
			return !slices.ContainsFunc(db.w.Current().Runs, func(r *run.Run) bool { return !r.IsRouted() })
		}, time.Minute, time.Millisecond)
	}
	flushKeys(t, db, 0, inADay)
	var flushed atomic.Int64
	flushed.Store(1)
	var others sync.WaitGroup
	defer others.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for reader := range uint64(2) {
		others.Go(func() {
			for random := rand.New(rand.NewPCG(reader, 0)); ctx.Err() == nil; runtime.Gosched() {
				key, found := routedKey(random.IntN(int(flushed.Load())), random.IntN(routedKeys)), false
				err := db.Get(t.Context(), key, func(value, _ []byte) error { found = value != nil; return nil })
				if err != nil || !found {
					t.Errorf("%s was not found: %v", key, err)
					return
				}
			}
		})
	}
	waitForRouting()
	for flush := 1; flush < flushes; flush++ {
		flushKeys(t, db, flush, inADay)
		flushed.Add(1)
		if flush == flushes/2 { // the replaced key makes a compaction merge all runs
			key := []byte("replaced")
			version, _, err := db.Apply(t.Context(), Op{Key: key, Value: testValue(50, 1), Expires: inADay(0), If: Absent()})
			require.NoError(t, err)
			require.NoError(t, db.Flush(t.Context()))
			_, _, err = db.Apply(t.Context(), Op{Key: key, Value: testValue(50, 2), Expires: inADay(0), If: At(version)})
			require.NoError(t, err)
			others.Go(func() {
				if err := db.Shrink(t.Context(), func(int64, int64) {}); err != nil {
					t.Errorf("compaction: %v", err)
				}
			})
		}
	}
	waitForRouting()
	stop()
	others.Wait()
	_, found := checkAll(t, db)
	require.Empty(t, found)
}

// Close comes while the first step of the build stores the hashes of old tables.
func TestCloseWhileTheRoutingFilterIsBuilt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const flushes = merge.TierRuns - 1
		path := filepath.Join(t.TempDir(), "idem.db")
		db := openRouted(t, path)
		for flush := range flushes {
			flushKeys(t, db, flush, inADay)
		}
		runs := db.w.Current().Runs
		require.NoError(t, db.Close())
		raw, err := bolt.Open(path, 0o600, nil)
		require.NoError(t, err)
		require.NoError(t, raw.Update(func(tx *bolt.Tx) error {
			for _, r := range runs {
				require.NoError(t, tx.Bucket([]byte(run.FiltersBucket)).Delete(r.Tables[0].HashesKey()))
			}
			return nil
		}))
		require.NoError(t, raw.Close())

		storing := make(chan struct{})
		slowOnce := sync.OnceFunc(func() { close(storing); time.Sleep(time.Second) })
		db, err = Open(t.Context(), path, Config{Hooks: Hooks{Commit: func(next func() error) error { slowOnce(); return next() }}})
		require.NoError(t, err)
		<-storing
		require.True(t, db.w.Current().Runs[0].IsRouted())
		require.NoError(t, db.Close())
		require.False(t, db.w.Current().Runs[flushes-1].IsRouted(), "Close has waited for the whole build")

		db = openRouted(t, path)
		_, found := checkAll(t, db)
		require.Empty(t, found)
		requireRouted(t, db, flushes)
	})
}

// A step of a compaction publishes the runs as it found them, before the filter was built.
func TestRouteOutlastsAConcurrentMerge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var pause time.Duration
		slow := func(next func() error) error { defer time.Sleep(pause); return next() }
		config := Config{SegmentBytes: 2 << 20, Hooks: Hooks{LogAfter: -1, Tap: withoutSyncs, Commit: slow}}
		db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), config)
		require.NoError(t, err)
		defer func() { require.NoError(t, db.Close()) }()
		condition := Absent()
		for range 2 { // the older run is superseded, so its merge writes no table for the router to add
			version, _, err := db.Apply(t.Context(), Op{Key: []byte("k"), Value: testValue(50, 1), Expires: inADay(0), If: condition})
			require.NoError(t, err)
			condition = At(version)
			require.NoError(t, db.Flush(t.Context()))
		}
		require.Len(t, db.w.Current().Runs, 2)
		pause = time.Second
		_, err = db.merger.Step(merge.NewJob(db.w.Current().Runs[1:]))
		require.NoError(t, err)
		db.merger.Wake()
		time.Sleep(time.Second)
		require.True(t, db.w.Current().Runs[0].IsRouted())
	})
}
