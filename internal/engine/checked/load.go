package checked

import (
	"bytes"
)

const (
	// loadBytes is the Load at which a transaction ends if its work can be divided.
	loadBytes = 8 << 20
	// ordinaryLeaf holds four items of 2 kB, the most that bbolt leaves unsplit. The number of changes bounds such leaves.
	ordinaryLeaf = 12 << 10
)

// Load bounds the memory of a transaction by the leaves that it changes. The commit copies each of them to the heap with all of its
// items, and a deletion can merge a leaf with either neighbour. Changing a small item beside a large one is therefore as costly as
// changing the large one. The zero value is an empty load.
type Load struct {
	counted map[uint64]bool // large leaves, by their first page
	bytes   int             // by which they exceed ordinary leaves
	limit   []byte          // the keys of the leaf that was changed last end here; empty if no leaf follows
}

// IsFull reports whether a transaction should change no further leaf. It is false before the first change, and among small items.
func (l *Load) IsFull() bool { return l.bytes >= loadBytes }

// EndsBefore reports whether a transaction that changes one bucket in the order of its keys should leave key to the next transaction.
// It ends only between leaves, which would otherwise be written twice.
func (l *Load) EndsBefore(key []byte) bool {
	return l.IsFull() && len(l.limit) > 0 && bytes.Compare(key, l.limit) >= 0
}

// add counts the leaves that b has just verified to give key a value, or none. A nil Load counts nothing.
func (l *Load) add(b *Bucket, key, value []byte) {
	if l == nil {
		return
	}
	leaves, limit := b.verified.Last()
	l.limit = limit
	ordinary := max(ordinaryLeaf, b.Raw.Tx().DB().Info().PageSize)
	first := l.counted == nil
	for i, leaf := range leaves {
		excess := leaf.Bytes - ordinary
		if excess <= 0 || l.counted[leaf.Page] {
			continue
		}
		if l.counted == nil {
			l.counted = make(map[uint64]bool)
		}
		l.counted[leaf.Page] = true
		if i == 0 || !first { // the first neighbours alone could end every transaction, and each would then rewrite them
			l.bytes += excess
		}
	}
	if l.counted[leaves[0].Page] { // the item that goes is not copied
		l.bytes += max(len(value), ordinary) - max(len(b.Raw.Get(key)), ordinary)
	}
}
