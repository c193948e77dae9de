package idem

import (
	"maps"
	"math"
	"slices"
	"time"
)

// Durations counts functions by how long they ran. A key is the upper bound of a bucket, one of DurationBounds. Nil has none,
// and cannot be added to.
type Durations map[time.Duration]uint64

// durationSteps divide each power of ten into ten buckets, each about a quarter wider than the one before. They are the
// preferred numbers R10 of ISO 3: limits that people set, such as 250 ms or 5 s, are bounds.
var durationSteps = [...]time.Duration{100, 125, 160, 200, 250, 315, 400, 500, 630, 800}

// durationBuckets is how many there are: from up to 10 µs to up to 100,000 s, which is more than a day. The last one also
// has whatever ran longer.
const durationBuckets = 101

// durationBound is the upper bound of a bucket.
func durationBound(bucket int) time.Duration {
	bound := durationSteps[bucket%len(durationSteps)] * 100 * time.Nanosecond
	for range bucket / len(durationSteps) {
		bound *= 10
	}
	return bound
}

// durationBucket is the bucket that a duration belongs to.
func durationBucket(d time.Duration) int {
	bucket, _ := slices.BinarySearch(durationBounds[:durationBuckets-1], d)
	return bucket
}

var durationBounds = DurationBounds()

// DurationBounds lists the upper bounds of all buckets in order: 10 µs, 12.5 µs, 16 µs, 20 µs, 25 µs, 31.5 µs, 40 µs, 50 µs,
// 63 µs, 80 µs, 100 µs, and so on up to 100,000 s. The last bucket also has whatever ran longer.
func DurationBounds() []time.Duration {
	bounds := make([]time.Duration, durationBuckets)
	for i := range bounds {
		bounds[i] = durationBound(i)
	}
	return bounds
}

// Add counts a function that ran that long.
func (d Durations) Add(ran time.Duration) { d[durationBound(durationBucket(ran))]++ }

// Count is the number of functions.
func (d Durations) Count() (n uint64) {
	for _, calls := range d {
		n += calls
	}
	return n
}

// Percentile returns a duration that the share p of the functions, from 0 to 1, did not exceed. It is the upper bound of a
// bucket, so at most 28% too long. It returns 0 if there are no functions.
func (d Durations) Percentile(p float64) time.Duration {
	rank := uint64(math.Ceil(p * float64(d.Count())))
	for _, bound := range slices.Sorted(maps.Keys(d)) {
		n := d[bound]
		if n > 0 && n >= rank {
			return bound
		}
		rank -= n
	}
	return 0
}
