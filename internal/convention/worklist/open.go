package worklist

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
)

const (
	// MostSampled is the number of open items up to which a batch's counts are exact.
	MostSampled = 1024
	hashBytes   = 4
)

// OpenItems identifies the items of a list that had a record, but were not done, when a call of a
// batch ended. It is a stored format, described in docs/format.md.
type OpenItems struct {
	Count  int64      `json:"count"`
	Sample itemHashes `json:"sample"` // the lowest hashes of their ids, ascending
}

// Add includes the item with the given id. Within the sample, it ignores a duplicate.
func (o *OpenItems) Add(id string) {
	at, found := o.Sample.find(id)
	if found {
		return
	}
	o.Count++
	if at < MostSampled {
		o.Sample = slices.Insert(o.Sample[:min(len(o.Sample), MostSampled-1)], at, hashOfItem(id))
	}
}

// Has reports whether the item is in the sample.
func (o *OpenItems) Has(id string) bool {
	_, found := o.Sample.find(id)
	return found
}

type itemHashes []uint32

func hashOfItem(id string) uint32 {
	sum := sha256.Sum256([]byte(id))
	return binary.BigEndian.Uint32(sum[:])
}

func (h *itemHashes) find(id string) (at int, found bool) {
	return slices.BinarySearch(*h, hashOfItem(id))
}

// MarshalText implements encoding.TextMarshaler.
func (h itemHashes) MarshalText() ([]byte, error) {
	var raw []byte
	for _, hash := range h {
		raw = binary.BigEndian.AppendUint32(raw, hash)
	}
	return base64.StdEncoding.AppendEncode(nil, raw), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (h *itemHashes) UnmarshalText(text []byte) error {
	raw, err := base64.StdEncoding.AppendDecode(nil, text)
	for *h = nil; len(raw) >= hashBytes; raw = raw[hashBytes:] {
		*h = append(*h, binary.BigEndian.Uint32(raw))
	}
	return err
}

// Watch finds out which open items still have a record. It may be nil.
type Watch struct {
	sample itemHashes
	met    map[int]bool // by position in the sample
}

// Watch returns a watch of the list's open items, or nil if s is nil or has none.
func (s *Stored) Watch() *Watch {
	if s == nil || len(s.Open.Sample) == 0 {
		return nil
	}
	return &Watch{sample: s.Open.Sample, met: map[int]bool{}}
}

// Meet notes that an item has an unexpired record.
func (w *Watch) Meet(id string) {
	if w == nil {
		return
	}
	if at, found := w.sample.find(id); found {
		w.met[at] = true
	}
}

// addReleased adds the open items without a record to those of list that have not started. It
// leaves a list alone that a call has replaced during the count.
func (w *Watch) addReleased(list *List, open OpenItems) {
	if w == nil || len(w.met) == len(w.sample) || !slices.Equal(w.sample, open.Sample) {
		return
	}
	sampled := int64(len(w.sample))
	gone := sampled - int64(len(w.met))
	if list.NotStarted == nil {
		list.AtLeast += gone
		return
	}
	notStarted := *list.NotStarted + gone*open.Count/sampled
	list.NotStarted, list.Estimated = &notStarted, sampled < open.Count
}
