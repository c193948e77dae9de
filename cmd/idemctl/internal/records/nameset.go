package records

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// NameSet is a set that may hold a name for every record of a store. It keeps only a 128-bit digest of each, as the keys of chunks do.
// The zero value is empty.
type NameSet struct {
	sorted [1 << 12][]nameDigest // many short lists keep an insertion cheap, in half the memory of a map
}

type nameDigest [16]byte

func (d nameDigest) compare(other nameDigest) int { return bytes.Compare(d[:], other[:]) }

// Add puts a name into the set.
func (s *NameSet) Add(name string) {
	list, digest := s.listOf(name)
	if at, found := slices.BinarySearchFunc(*list, digest, nameDigest.compare); !found {
		*list = slices.Insert(*list, at, digest)
	}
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
