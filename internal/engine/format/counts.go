package format

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"github.com/idembolt/idem/internal/engine/checked"
)

// HoursKept is for how many hours the counts of an hour are kept.
const HoursKept = 14 * 24

// CountedKeys bounds the keys whose counts a process keeps between two saves. Those of further keys are dropped.
const CountedKeys = 4096

// Counts are what the caller counts beside its items: by key, which are dropped with the item, and by hour since
// 1970. They are best effort: no commit is made for them, and a crash may lose the latest.
type Counts struct {
	Keys  map[string][]byte    `json:"notes,omitempty"`
	Hours map[int64]HourCounts `json:"hours,omitempty"`
}

// Empty reports whether there are no counts.
func (c Counts) Empty() bool { return len(c.Keys)+len(c.Hours) == 0 }

// Apply adds the counts to those in the file. Those of items that are gone are dropped.
func (c Counts) Apply(tx *Tx, counter Counter, exists func(key []byte) bool) error {
	if c.Empty() {
		return nil
	}
	tx.HasKeyCounts = tx.HasKeyCounts || len(c.Keys) > 0
	counts := openNotes(tx.Raw)
	for _, key := range slices.Sorted(maps.Keys(c.Keys)) { // bbolt splits no page before the commit, so random inserts are quadratic
		k, delta := []byte(key), c.Keys[key]
		if !exists(k) {
			continue
		}
		if err := counts.Put(k, sealStatistic(k, counter.AddKey(StoredNotes.Open(k, counts.Get(k)), delta))); err != nil {
			return err
		}
	}
	hours := checked.Open(tx.Raw, BucketHours)
	for hour, delta := range c.Hours {
		k := binary.BigEndian.AppendUint64(nil, uint64(hour))
		if err := hours.Put(k, sealStatistic(k, counter.AddHour(StoredHours.Open(k, hours.Get(k)), delta))); err != nil {
			return err
		}
		if err := dropHours(hours, hour-HoursKept); err != nil {
			return err
		}
	}
	return nil
}

// HourCounts are the counts of an hour. What they mean is the caller's business.
type HourCounts []byte

// UnmarshalJSON reads Base64. The logs of earlier builds have an object in its place, which is what those builds counted in.
func (c *HourCounts) UnmarshalJSON(text []byte) error {
	if text[0] == '{' {
		*c = slices.Clone(text)
		return nil
	}
	return json.Unmarshal(text, (*[]byte)(c))
}

// Counter has counts for commits to take along.
type Counter interface {
	// Take hands over what has gathered since the last time. It may keep that back for a later commit, unless all is
	// asked for.
	Take(all bool) Counts
	// Pending reports whether there is anything to take.
	Pending() bool
	// AddKey and AddHour return the sum of two counts. sum is nil if there was none, and may be damaged.
	AddKey(sum, delta []byte) []byte
	AddHour(sum, delta []byte) []byte
}

func dropHours(hours *checked.Bucket, before int64) error {
	for k := hours.Seek(nil); len(k) == 8 && int64(binary.BigEndian.Uint64(k)) < before; k = hours.Seek(k) {
		if err := hours.Delete(k); err != nil {
			return err
		}
	}
	return nil
}
