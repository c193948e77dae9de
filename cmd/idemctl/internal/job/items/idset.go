package items

import (
	"hash/maphash"
	"slices"
)

// sortedWords is a set of evenly distributed numbers in half the memory of a map. The highest bits select a sorted shard.
type sortedWords [][]uint64

const shardBits = 14

// from returns the members of a word's shard that are not less than it.
func (s sortedWords) from(word uint64) []uint64 {
	if s == nil {
		return nil
	}
	shard := s[word>>(64-shardBits)]
	i, _ := slices.BinarySearch(shard, word)
	return shard[i:]
}

func (s *sortedWords) add(word uint64) {
	if *s == nil {
		*s = make(sortedWords, 1<<shardBits)
	}
	shard := &(*s)[word>>(64-shardBits)]
	if i, found := slices.BinarySearch(*shard, word); !found {
		*shard = slices.Insert(*shard, i, word)
	}
}

// seed is random, so that no table can be made to collide.
var seed = maphash.MakeSeed()

// IDSet is a set of ids that holds 64 bits of each. The zero value is empty.
type IDSet struct{ hashes sortedWords }

// Add puts an id into the set.
func (s *IDSet) Add(id string) { s.hashes.add(maphash.String(seed, id)) }

// IsEmpty reports whether no id was added.
func (s *IDSet) IsEmpty() bool { return s.hashes == nil }

// Has reports whether the id was added.
func (s *IDSet) Has(id string) bool {
	hash := maphash.String(seed, id)
	rest := s.hashes.from(hash)
	return len(rest) > 0 && rest[0] == hash
}
