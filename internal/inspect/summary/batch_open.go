package summary

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
)

const (
	// mostSampled is the number of open items up to which a batch's counts are exact.
	mostSampled = 1024
	hashBytes   = 4
)

// OpenItems identifies the items of a list that had a record, but were not done, when a call of
// idemctl each ended. It is a stored format, described in docs/format.md.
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
	if at < mostSampled {
		o.Sample = slices.Insert(o.Sample[:min(len(o.Sample), mostSampled-1)], at, hashOfItem(id))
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

// openWatch finds out which open items still have a record. It may be nil.
type openWatch struct {
	sample itemHashes
	met    map[int]bool // by position in the sample
}

// Watch makes the batch count an open item of its list as not started if Add does not meet it, as
// after resolve --retry. It must precede the first Add. A caller that then fails to add all records
// of the scope must call it again with nil.
func (b *Batch) Watch(list *StoredList) {
	b.watched = nil
	if list != nil && len(list.Open.Sample) > 0 {
		b.watched = &openWatch{sample: list.Open.Sample, met: map[int]bool{}}
	}
}

func (w *openWatch) meet(id string) {
	if w == nil {
		return
	}
	if at, found := w.sample.find(id); found {
		w.met[at] = true
	}
}

// addReleased adds the open items without a record to those of list that have not started. It
// leaves a list alone that a call has replaced during the count.
func (w *openWatch) addReleased(list *List, open OpenItems) {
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
