// Package idset holds many ids in little memory.
package idset

import (
	"hash/maphash"
	"slices"
)

// Words is a set of evenly distributed numbers in half the memory of a map. The highest bits select a sorted shard.
type Words [][]uint64

const shardBits = 12

// From returns the members of a word's shard that are not less than it.
func (s Words) From(word uint64) []uint64 {
	if s == nil {
		return nil
	}
	shard := s[word>>(64-shardBits)]
	i, _ := slices.BinarySearch(shard, word)
	return shard[i:]
}

// Has reports whether the word was added.
func (s Words) Has(word uint64) bool {
	rest := s.From(word)
	return len(rest) > 0 && rest[0] == word
}

// Add puts a word into the set, and reports whether it is new.
func (s *Words) Add(word uint64) bool {
	if *s == nil {
		*s = make(Words, 1<<shardBits)
	}
	shard := &(*s)[word>>(64-shardBits)]
	i, found := slices.BinarySearch(*shard, word)
	if !found {
		*shard = slices.Insert(*shard, i, word)
	}
	return !found
}

// seed is random, so that no list can be made to collide.
var seed = maphash.MakeSeed()

// Set is a set of ids that holds 64 bits of each. The zero value is empty.
type Set struct{ hashes Words }

// Add puts an id into the set.
func (s *Set) Add(id string) { s.hashes.Add(maphash.String(seed, id)) }

// IsEmpty reports whether no id was added.
func (s *Set) IsEmpty() bool { return s.hashes == nil }

// Has reports whether the id was added.
func (s *Set) Has(id string) bool { return s.hashes.Has(maphash.String(seed, id)) }
