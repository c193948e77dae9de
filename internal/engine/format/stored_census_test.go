package format

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
)

// storedBuckets counts the buckets of all entries, whether or not they cancel.
func storedBuckets(t *testing.T, db *bolt.DB) (n int) {
	require.NoError(t, db.View(func(tx *bolt.Tx) error { return eachTally(checked.Root(tx), func(int64, Tally) { n++ }) }))
	return n
}

func TestScatteredChangeRewritesFewPages(t *testing.T) {
	t.Parallel()
	const buckets, changed = 100_000, 1000
	now := time.Now()
	db, by, all := censusFile(t, now), clock.New(now, clock.State{}, 0, false), minutes(now.Add(time.Hour), buckets)
	require.NoError(t, db.Update(func(tx *bolt.Tx) error { return all.Apply(tx, by) }))
	change := Census{}
	for until := range all {
		if until/60e6%(buckets/changed) == 0 {
			change[until] = Tally{-1, -100}
		}
	}
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		err := change.Apply(tx, by)
		require.Less(t, (&Tx{Raw: tx}).Pages(), int64(changed/25))
		return err
	}))
	require.Len(t, loaded(t, db).Copy(), buckets-changed)
}

func TestFoldsBoundTheCensus(t *testing.T) {
	t.Parallel()
	const buckets = 1000
	now := time.Now()
	db, by := censusFile(t, now), clock.New(now, clock.State{}, 0, false)
	for range 20 {
		require.NoError(t, db.Update(func(tx *bolt.Tx) error { return minutes(now.Add(time.Hour), buckets).Apply(tx, by) }))
		require.LessOrEqual(t, storedBuckets(t, db), 2*buckets)
	}
	later := clock.New(now.Add(time.Hour+buckets*time.Minute), clock.State{}, 0, false)
	require.NoError(t, db.Update(func(tx *bolt.Tx) error { return Census{}.Apply(tx, later) }))
	require.Zero(t, storedBuckets(t, db), "any commit drops the packs that have run out")
}

func TestStoredPack(t *testing.T) {
	t.Parallel()
	key := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, 70), 2)
	buckets := []byte{120, 2, 0xc8, 0x01, 20, 1, 9}
	encoded := append(Tally{0, 95}.encode(), buckets...)
	read := Census{}
	require.True(t, eachBucketOf(key, sealStatistic(key, encoded), read.add))
	require.Equal(t, Census{60: {1, 100}, 70: {-1, -5}}, read)
	for what, stored := range map[string][]byte{
		"cut":                 sealStatistic(key, encoded[:len(encoded)-1]),
		"another last bucket": sealStatistic(key, append(Tally{1, 100}.encode(), buckets[:4]...)),
		"another total":       sealStatistic(key, append(Tally{0, 96}.encode(), buckets...)),
		"without a checksum":  make([]byte, 16),
	} {
		require.False(t, eachBucketOf(key, stored, read.add), what)
	}
}
