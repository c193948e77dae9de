package history

import (
	"slices"
	"time"
)

// Buckets is the size of the histogram of durations. Its bounds run from 10 µs to 100,000 s, which
// is more than a day. The last bucket also has whatever ran longer.
const Buckets = 101

// bounds divide each power of ten into ten buckets, each about a quarter wider than the one before.
// They are the preferred numbers R10 of ISO 3, so common limits such as 250 ms or 5 s are bounds.
var bounds = func() (all [Buckets]time.Duration) {
	n := copy(all[:], []time.Duration{10_000, 12_500, 16_000, 20_000, 25_000, 31_500, 40_000, 50_000, 63_000, 80_000})
	for i := n; i < Buckets; i++ {
		all[i] = 10 * all[i-n]
	}
	return all
}()

// Bound returns the upper bound of a bucket.
func Bound(bucket int) time.Duration { return bounds[bucket] }

// Bounds lists the upper bounds of all buckets in order.
func Bounds() []time.Duration { return slices.Clone(bounds[:]) }

// Bucket returns the bucket to which a duration belongs.
func Bucket(d time.Duration) int {
	bucket, _ := slices.BinarySearch(bounds[:Buckets-1], d)
	return bucket
}
