package format

import (
	"errors"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// censusFile returns an empty store's file that is not synced.
func censusFile(t testing.TB, now time.Time) *bolt.DB {
	db, err := bolt.Open(filepath.Join(t.TempDir(), "x.db"), 0o600, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	require.NoError(t, db.Update(func(tx *bolt.Tx) error { return CreateBuckets(tx, now, nil) }))
	return db
}

func loaded(t *testing.T, db *bolt.DB) (s *SharedCensus) {
	require.NoError(t, db.View(func(tx *bolt.Tx) (err error) {
		s, err = loadCensus(checked.Root(tx), nil, time.Time{})
		return err
	}))
	return s
}

// minutes returns a census with one item in each of n minutes.
func minutes(first time.Time, n int) Census {
	c := make(Census, n)
	for i := range n {
		c[clock.Micros(first.Add(time.Duration(i)*time.Minute))] = Tally{1, 100}
	}
	return c
}

// The service was down for ten hours, so some past buckets stay until its grace period ends.
func TestCensusEqualsAPlainMap(t *testing.T) {
	t.Parallel()
	torture.Rounds(t, 3, func(t *testing.T, random *rand.Rand) {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			down := start.Add(-10 * time.Hour)
			by := clock.New(start, clock.State{Now: down, ServedUntil: down}, 5*time.Hour, false)
			expired := func(until int64) bool { return by.Expired(clock.FromMicros(until), by.Now()) }
			db, shared := censusFile(t, start), new(SharedCensus)
			inMemory, inFile := Census{}, Census{}

			for step := range 120 {
				change := randomChange(random, start, inMemory)
				shared.AddAll(change)
				inMemory.AddAll(change)
				require.NoError(t, db.Update(func(tx *bolt.Tx) error { return change.Apply(tx, by) }))
				inFile.AddAll(change)
				stored := loaded(t, db).Copy()
				require.True(t, maps.Equal(without(inFile, expired), without(stored, expired)), "the file at step %d", step)

				if random.IntN(20) == 0 {
					shared, inMemory = loaded(t, db), stored
				}
				time.Sleep(time.Duration(random.IntN(3600)) * time.Second)
				maps.DeleteFunc(inMemory, func(until int64, _ Tally) bool { return expired(until) })
				var sum Tally
				for _, tally := range inMemory {
					sum = sum.Plus(tally)
				}
				require.Equal(t, sum, shared.Alive(by), "step %d", step)
				require.NoError(t, db.View(func(tx *bolt.Tx) error {
					summed, problem := SumCensus(checked.Root(tx), nil, by)
					require.Equal(t, sum, summed, "the sum of the file at step %d", step)
					return problem
				}))
				require.True(t, maps.Equal(inMemory, shared.Copy()), "the memory at step %d", step)
			}
		})
	})
}

// randomChange fills, empties or scatters changes over a stretch of minutes.
func randomChange(random *rand.Rand, start time.Time, present Census) Census {
	first := start.Add(time.Duration(random.IntN(5000)-900) * time.Minute)
	change, kind := minutes(first, random.IntN([]int{LeastPacked, 4 * chunkEntries}[random.IntN(2)])), random.IntN(3)
	for until := range change {
		switch kind {
		case 1:
			change[until] = Tally{-present[until].Items, -present[until].Bytes}
		case 2:
			n := until/60e6*7919%3 - 1
			change[until] = Tally{n, 100 * n}
		}
	}
	return change
}

func without(c Census, expired func(until int64) bool) Census {
	c = maps.Clone(c)
	maps.DeleteFunc(c, func(until int64, _ Tally) bool { return expired(until) })
	return c
}

func TestCensusMemoryFollowsItsEntries(t *testing.T) {
	t.Parallel()
	const entries = 100 * chunkEntries
	now := time.Now()
	all := minutes(now.Add(time.Hour), entries)
	capacity := func(s *SharedCensus) (n int) {
		for _, chunk := range s.all {
			n += cap(chunk)
		}
		return n
	}
	require.Less(t, capacity(all.Shared()), entries*5/4, "added in random order")

	db := censusFile(t, now)
	require.NoError(t, db.Update(func(tx *bolt.Tx) error { return all.Apply(tx, clock.New(now, clock.State{}, 0, false)) }))
	shared := loaded(t, db)
	require.LessOrEqual(t, capacity(shared), entries+spareEntries, "loaded")

	removal := Census{}
	for until := range all {
		if until/60e6%200 != 0 {
			removal[until] = Tally{-1, -100}
		}
	}
	shared.AddAll(removal)
	require.Less(t, capacity(shared), entries/6, "thinned")
}

// The time per entry must not grow with the number of days.
func BenchmarkDropPastCensus(b *testing.B) {
	for name, days := range map[string]int{"month": 30, "year": 365} {
		b.Run(name, func(b *testing.B) {
			now, entries := time.Now(), days*24*60
			db := censusFile(b, now)
			before, after := clock.New(now, clock.State{}, 0, false), clock.New(now.AddDate(2, 0, 0), clock.State{}, 0, false)
			require.NoError(b, db.Update(func(tx *bolt.Tx) error { return minutes(now.Add(time.Hour), entries).Apply(tx, before) }))
			errRollBack := errors.New("the next iteration needs the same entries")
			for b.Loop() {
				err := db.Update(func(tx *bolt.Tx) error {
					require.NoError(b, Census{}.Apply(tx, after))
					require.Equal(b, keyPacked, checked.Open(tx, BucketCensus).Seek(nil), "only the counts of the packs remain")
					return errRollBack
				})
				require.ErrorIs(b, err, errRollBack)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*entries), "ns/entry")
		})
	}
}

// A chunk that ends at this very moment does not show when the next bucket expires.
func TestCensusContinuesAfterAChunkThatEndsNow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		by := clock.New(time.Now(), clock.State{}, 0, false)
		s := minutes(time.Now().Add(time.Minute), 2*chunkEntries).Shared()
		for left := int64(2 * chunkEntries); left >= 0; left-- {
			require.Equal(t, left, s.Alive(by).Items)
			time.Sleep(time.Minute)
		}
	})
}
