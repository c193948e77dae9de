package engine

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
		in := func(d time.Duration) int64 { return bucketOf(clock.Micros(by.Now().Add(d)), by.Now()) }
		require.Equal(t, in(time.Second), in(time.Millisecond))
		require.Equal(t, in(61*time.Minute), in(60*time.Minute+time.Second))
		require.Equal(t, clock.Micros(by.Now().Add(time.Hour)), in(time.Hour), "the end of a minute belongs to it")

		db, err := bolt.Open(filepath.Join(t.TempDir(), "x.db"), 0o600, nil)
		require.NoError(t, err)
		require.NoError(t, db.Update(func(tx *bolt.Tx) error { return createBuckets(tx, by.Now(), nil) }))
		stored := func(c census) (all census) {
			require.NoError(t, db.Update(func(tx *bolt.Tx) error { return c.apply(tx, by) }))
			require.NoError(t, db.View(func(tx *bolt.Tx) (err error) {
				all, err = readCensus(checked.Root(tx), nil, time.Time{})
				return err
			}))
			return all
		}
		first, later := in(time.Second), in(time.Hour)
		all := census{first: {3, 300}, later: {2, 200}}
		var shared sharedCensus
		shared.addAll(all)
		require.Equal(t, all, stored(all))

		gone := census{later: {-1, -100}}
		shared.addAll(gone)
		require.Equal(t, census{first: {3, 300}, later: {1, 100}}, stored(gone))
		require.Equal(t, tally{4, 400}, shared.alive(by))

		time.Sleep(time.Minute)
		require.Equal(t, tally{1, 100}, shared.alive(by))
		require.Equal(t, census{later: {1, 100}}, shared.copy())
		require.Equal(t, census{later: {1, 100}}, stored(nil))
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
		var shared sharedCensus
		shared.addAll(census{clock.Micros(now.Add(-time.Minute)): {1, 100}, clock.Micros(now.Add(time.Minute)): {2, 200}})
		require.Equal(t, tally{3, 300}, shared.alive(by))
		time.Sleep(time.Minute)
		require.Equal(t, tally{1, 100}, shared.alive(by))
		time.Sleep(time.Hour)
		require.Zero(t, shared.alive(by))
	})
}

// TestCensusOfFirstFormat: a file without a census gets one from the index, with the average size for all.
func TestCensusOfFirstFormat(t *testing.T) {
	t.Parallel()
	db, err := bolt.Open(filepath.Join(t.TempDir(), "x.db"), 0o600, nil)
	require.NoError(t, err)
	now := codecNow
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		require.NoError(t, createBuckets(tx, now, nil))
		for i, key := range []string{"a", "b", "c"} {
			at := clock.Micros(now.Add(time.Duration(i/2+1) * time.Hour))
			require.NoError(t, tx.Bucket(bucketExpiry).Put(due{at, []byte(key)}.encode(), nil))
		}
		return nil
	}))
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		got, err := censusOfIndex(checked.Root(tx), state{items: 3, bytes: 300, time: clock.State{Now: now}})
		require.NoError(t, err)
		require.Equal(t, census{
			bucketOf(clock.Micros(now.Add(time.Hour)), now):   {2, 200},
			bucketOf(clock.Micros(now.Add(2*time.Hour)), now): {1, 100},
		}, got)
		return nil
	}))
	require.NoError(t, db.Close())
}
