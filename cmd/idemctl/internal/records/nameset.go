package records

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// NameSet is a set that may hold a name for every record of a store. It keeps 108 bits of the SHA-256 of each, of which 12
// select a list, so a collision is not a practical concern. The zero value is empty.
type NameSet struct {
	sorted [1 << 12][]nameDigest // many short lists keep an insertion cheap
}

type nameDigest [12]byte

func (d nameDigest) compare(other nameDigest) int { return bytes.Compare(d[:], other[:]) }

// Add puts a name into the set.
func (s *NameSet) Add(name string) {
	list, digest := s.listOf(name)
	at, found := slices.BinarySearchFunc(*list, digest, nameDigest.compare)
	if found {
		return
	}
	if n := len(*list); n == cap(*list) { // Insert would double it
		*list = append(make([]nameDigest, 0, n+n/8+4), *list...)
	}
	*list = slices.Insert(*list, at, digest)
}

// Remove takes a name out of the set, if it is there.
func (s *NameSet) Remove(name string) {
	list, digest := s.listOf(name)
	at, found := slices.BinarySearchFunc(*list, digest, nameDigest.compare)
	if found {
		*list = slices.Delete(*list, at, at+1)
	}
}

// Empty reports whether the set holds no name.
func (s *NameSet) Empty() bool {
	return !slices.ContainsFunc(s.sorted[:], func(list []nameDigest) bool { return len(list) > 0 })
}

// Has reports whether a name was added. Calls of Has may run concurrently.
func (s *NameSet) Has(name string) bool {
	list, digest := s.listOf(name)
	_, found := slices.BinarySearchFunc(*list, digest, nameDigest.compare)
	return found
}

func (s *NameSet) listOf(name string) (*[]nameDigest, nameDigest) {
	sum := sha256.Sum256([]byte(name))
	return &s.sorted[int(binary.BigEndian.Uint16(sum[:]))%len(s.sorted)], nameDigest(sum[2:])
}
