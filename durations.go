package idem

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/core/history"
)

// Durations counts functions by how long they ran. A key is the upper bound of a bucket, one of DurationBounds. Nil has none,
// and cannot be added to.
type Durations map[time.Duration]uint64

// DurationBounds lists the upper bounds of all buckets in order: 10 µs, 12.5 µs, 16 µs, 20 µs, 25 µs, 31.5 µs, 40 µs, 50 µs,
// 63 µs, 80 µs, 100 µs, and so on up to 100,000 s. The last bucket also has whatever ran longer.
func DurationBounds() []time.Duration { return history.Bounds() }

// Add counts a function that ran that long.
func (d Durations) Add(ran time.Duration) { d[history.Bound(history.Bucket(ran))]++ }

// Count is the number of functions.
func (d Durations) Count() uint64 { return history.Total(d) }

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
