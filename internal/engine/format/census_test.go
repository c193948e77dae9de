package format

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
)

// TestCensusForgetsWhatRunsOut: items count until their second or minute is over, in memory and in
// the file, and nobody has to look at them for that.
func TestCensusForgetsWhatRunsOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		by := clock.New(time.Now(), clock.State{}, 0, false) // at the beginning of a minute
		in := func(d time.Duration) int64 { return BucketOf(clock.Micros(by.Now().Add(d)), by.Now()) }
		require.Equal(t, in(time.Second), in(time.Millisecond))
		require.Equal(t, in(61*time.Minute), in(60*time.Minute+time.Second))
		require.Equal(t, clock.Micros(by.Now().Add(time.Hour)), in(time.Hour), "the end of a minute belongs to it")

		db, err := bolt.Open(filepath.Join(t.TempDir(), "x.db"), 0o600, nil)
		require.NoError(t, err)
		require.NoError(t, db.Update(func(tx *bolt.Tx) error { return CreateBuckets(tx, by.Now(), nil) }))
		stored := func(c Census) (all Census) {
			require.NoError(t, db.Update(func(tx *bolt.Tx) error { return c.Apply(tx, by) }))
			require.NoError(t, db.View(func(tx *bolt.Tx) (err error) {
				all, err = ReadCensus(checked.Root(tx), nil, time.Time{})
				return err
			}))
			return all
		}
		first, later := in(time.Second), in(time.Hour)
		all := Census{first: {3, 300}, later: {2, 200}}
		var shared SharedCensus
		shared.AddAll(all)
		require.Equal(t, all, stored(all))

		gone := Census{later: {-1, -100}}
		shared.AddAll(gone)
		require.Equal(t, Census{first: {3, 300}, later: {1, 100}}, stored(gone))
		require.Equal(t, Tally{4, 400}, shared.Alive(by))

		time.Sleep(time.Minute)
		require.Equal(t, Tally{1, 100}, shared.Alive(by))
		require.Equal(t, Census{later: {1, 100}}, shared.Copy())
		require.Equal(t, Census{later: {1, 100}}, stored(nil))
		require.Empty(t, stored(gone), "nothing is left of a minute whose items are gone")
		require.NoError(t, db.Close())
	})
}

// TestCensusWithinGrace has one item run out while no service is up, which keeps it for the grace. Others must be forgotten meanwhile.
func TestCensusWithinGrace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		by := clock.New(now, clock.State{Now: now.Add(-time.Hour), ServedUntil: now.Add(-time.Hour)}, time.Hour, false)
		var shared SharedCensus
		shared.AddAll(Census{clock.Micros(now.Add(-time.Minute)): {1, 100}, clock.Micros(now.Add(time.Minute)): {2, 200}})
		require.Equal(t, Tally{3, 300}, shared.Alive(by))
		time.Sleep(time.Minute)
		require.Equal(t, Tally{1, 100}, shared.Alive(by))
		time.Sleep(time.Hour)
		require.Zero(t, shared.Alive(by))
	})
}

// TestCensusOfFirstFormat: a file without a census gets one from the index, with the average size for all.
func TestCensusOfFirstFormat(t *testing.T) {
	t.Parallel()
	db, err := bolt.Open(filepath.Join(t.TempDir(), "x.db"), 0o600, nil)
	require.NoError(t, err)
	now := codecNow
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		require.NoError(t, CreateBuckets(tx, now, nil))
		for i, key := range []string{"a", "b", "c"} {
			at := clock.Micros(now.Add(time.Duration(i/2+1) * time.Hour))
			require.NoError(t, tx.Bucket(BucketExpiry).Put(Due{at, []byte(key)}.Encode(), nil))
		}
		return nil
	}))
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		got, err := censusOfIndex(checked.Root(tx), State{Items: 3, Bytes: 300, Time: clock.State{Now: now}})
		require.NoError(t, err)
		require.Equal(t, Census{
			BucketOf(clock.Micros(now.Add(time.Hour)), now):   {2, 200},
			BucketOf(clock.Micros(now.Add(2*time.Hour)), now): {1, 100},
		}, got)
		return nil
	}))
	require.NoError(t, db.Close())
}
