package summary

import (
	"time"

	"github.com/idembolt/idem"
)

// unresolvedShown is how long keys that expired unresolved are reported after the last one's removal.
const unresolvedShown = 14 * 24 * time.Hour

// ExpiredUnresolved counts the keys that expired unresolved, and names some of them. Without a
// selection, it includes those that the store has removed recently.
func (s *Summary) ExpiredUnresolved(info *idem.BoltInfo) (count int64, keys []string) {
	count = s.Unresolved.Count
	for _, e := range s.Unresolved.First {
		keys = append(keys, e.Key().String())
	}
	if removed := info.ExpiredUnresolved; s.At.Sub(removed.LastAt) < unresolvedShown && s.Only == nil {
		count += int64(removed.Count)
		keys = append(keys, removed.Keys...)
	}
	return count, keys
}
