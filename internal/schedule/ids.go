package schedule

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// digest stands for an id of any length in memory. Among a billion items, the chance of a collision is below 1e-11.
type digest [12]byte

func digestOf(id string) digest {
	sum := sha256.Sum256([]byte(id))
	return digest(sum[:])
}

// IDs recognizes duplicate items.
type IDs map[digest]struct{}

// Add reports whether the id is new.
func (s IDs) Add(id string) bool {
	d := digestOf(id)
	_, duplicate := s[d]
	s[d] = struct{}{}
	return !duplicate
}

func compareDigests(x, y digest) int { return bytes.Compare(x[:], y[:]) }

// distinct sorts digests and removes the duplicates.
func distinct(digests []digest) []digest {
	slices.SortFunc(digests, compareDigests)
	return slices.Compact(digests)
}
