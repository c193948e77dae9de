package worklist

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"hash/maphash"
	"slices"
	"strconv"
)

const (
	// MostSampled is the number of items in a Sample up to which a batch's counts are exact.
	MostSampled = 1024
	hashBytes   = 4
	// mostCounted is the size of a Sample up to which it can count distinct items, in 8 MiB.
	mostCounted = 1 << 20
)

var countingSeed = maphash.MakeSeed()

// Sample identifies some items of a list in bounded space. It is a stored format, described in
// docs/format.md.
type Sample struct {
	Count  int64      `json:"count"`
	Lowest itemHashes `json:"sample"` // the lowest hashes of their ids, ascending

	added []uint64 // wide hashes of the first mostCounted ids that were passed to Add
}

// Add includes the item with the given id. It reports false for a duplicate within the sample.
func (s *Sample) Add(id string) bool {
	if len(s.added) < mostCounted {
		s.added = append(s.added, maphash.String(countingSeed, id))
	}
	hash := hashOfItem(id)
	_, found := slices.BinarySearch(s.Lowest, hash)
	if !found {
		s.insert(hash)
	}
	return !found
}

// Repeat includes the item with the given id once more, even if the sample has it.
func (s *Sample) Repeat(id string) { s.insert(hashOfItem(id)) }

// AddUnnamed includes an item that no record stands for, whatever its id. Its pseudo id is no valid
// key, and does not depend on the order of the items, so that equal calls store equal values.
func (s *Sample) AddUnnamed() {
	for n := s.Count; !s.Add("\x00" + strconv.FormatInt(n, 10)); {
		n++
	}
}

func (s *Sample) insert(hash uint32) {
	s.Count++
	if at, _ := slices.BinarySearch(s.Lowest, hash); at < MostSampled {
		s.Lowest = slices.Insert(s.Lowest[:min(len(s.Lowest), MostSampled-1)], at, hash)
	}
}

// Remove excludes an item if it is in the sample.
func (s *Sample) Remove(id string) {
	if at, found := slices.BinarySearch(s.Lowest, hashOfItem(id)); found {
		s.Count, s.Lowest = s.Count-1, slices.Delete(s.Lowest, at, at+1)
	}
}

// Has reports whether the item is in the sample.
func (s *Sample) Has(id string) bool {
	if len(s.Lowest) == 0 {
		return false
	}
	_, found := slices.BinarySearch(s.Lowest, hashOfItem(id))
	return found
}

// covers reports whether the sample would have an item of its set with this hash.
func (s *Sample) covers(hash uint32) bool {
	return len(s.Lowest) < MostSampled || hash <= s.Lowest[len(s.Lowest)-1]
}

// scale returns for how many items n of the sampled ones stand.
func (s *Sample) scale(n int64) int64 { return n * s.Count / max(1, int64(len(s.Lowest))) }

type itemHashes []uint32

func hashOfItem(id string) uint32 {
	sum := sha256.Sum256([]byte(id))
	return binary.BigEndian.Uint32(sum[:])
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
