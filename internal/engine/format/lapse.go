package format

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/storage"
)

// lapsesBytes bounds the stored list, because every commit rewrites it. The newest entry is kept whatever its size.
const lapsesBytes = 512

// Lapses describes the expired items that were removed although writer.Config.Unresolved selected them.
type Lapses struct {
	Count  uint64    `json:"count"`
	LastAt time.Time `json:"last_at"`
	Latest []Lapse   `json:"latest"` // newest first
}

// Lapse identifies one such item.
type Lapse struct {
	Key     string `json:"key"`
	Version uint64 `json:"version"`
}

// Lapses returns the recorded lapses.
func (m Meta) Lapses() (l Lapses, err error) {
	if m.Get(metaLapses) == nil {
		return l, nil
	}
	if err := json.Unmarshal(m.Get(metaLapses), &l); err != nil {
		return l, fmt.Errorf("%w: the list of keys that expired unresolved: %w", storage.ErrCorrupt, err)
	}
	return l, nil
}

// AddLapse records an entry, unless it is among the latest: a write and a merge can both meet the item.
func (m Meta) AddLapse(entry Lapse, now time.Time) (added bool, err error) {
	l, err := m.Lapses()
	if err != nil || slices.Contains(l.Latest, entry) {
		return false, err
	}
	l = Lapses{l.Count + 1, now.Truncate(time.Second), slices.Insert(l.Latest, 0, entry)}
	for ; ; l.Latest = l.Latest[:len(l.Latest)-1] {
		text, err := json.Marshal(l)
		if err != nil {
			return false, err
		}
		if len(text) <= lapsesBytes || len(l.Latest) == 1 {
			m.Set(metaLapses, text)
			return true, nil
		}
	}
}
