package memo

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
)

const (
	slots      = 1024
	indexBytes = 8*slots + 4 // the offset and the filter of each slot, and where the last one ends
	// loadAfter is the number of lookups from which reading a whole appendix pays off.
	loadAfter = 32
)

// label describes an appendix in the head.
type label struct {
	Size uint32 `json:"size"`
	// Seed is part of every checksum, so that the remains of another appendix are never taken for this one.
	Seed uint32 `json:"seed"`
}

// appendix is an immutable hash table with the counts of keys. A process that looks up one key reads only one slot.
type appendix struct {
	label
	file    io.ReaderAt
	lookups atomic.Int64
	loaded  atomic.Pointer[[]byte]
}

// place is where every appendix has a key.
type place struct {
	slot uint32
	bit  uint32 // in the filter of the slot
}

func placeOf(key []byte) place {
	hash := checksum(0, key)
	return place{hash % slots, 1 << (hash / slots % 32)}
}

// builder collects the entries of an appendix.
type builder struct {
	entries [slots][]byte
	filters [slots]uint32
}

func (b *builder) add(key, sum []byte) {
	at := placeOf(key)
	entries := slices.Grow(b.entries[at.slot], 2+len(key)+len(sum))
	b.entries[at.slot] = appendText(appendText(entries, key), sum)
	b.filters[at.slot] |= at.bit
}

// encode returns whole pages, so that the next appendix does not write to a page of this one.
func (b *builder) encode(pageSize int) (label, []byte) {
	size := indexBytes
	for _, entries := range &b.entries {
		size += crc32.Size + len(entries)
	}
	size = (size + pageSize - 1) / pageSize * pageSize
	l, stored := label{Size: uint32(size), Seed: rand.Uint32()}, make([]byte, indexBytes, size)
	for slot := range uint32(slots) {
		binary.BigEndian.PutUint32(stored[8*slot:], uint32(len(stored)))
		binary.BigEndian.PutUint32(stored[8*slot+4:], b.filters[slot])
		stored = binary.BigEndian.AppendUint32(stored, checksum(l.Seed+slot, b.entries[slot]))
		stored = append(stored, b.entries[slot]...)
	}
	binary.BigEndian.PutUint32(stored[8*slots:], uint32(len(stored)))
	return l, stored[:size]
}

func appendText(b, text []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// cutText reverses appendText. Both results are nil if b is too short.
func cutText(b []byte) (text, rest []byte) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b[n:])) {
		return nil, nil
	}
	return b[n:][:size:size], b[n:][size:]
}

// find returns the counts of a key, or nil.
func (a *appendix) find(key []byte, at place) (found []byte) {
	if a.loaded.Load() == nil && a.lookups.Add(1) == loadAfter {
		a.load()
	}
	a.eachIn(at.slot, at.bit, func(other, sum []byte) {
		if bytes.Equal(other, key) {
			found = sum
		}
	})
	return found
}

// each calls fn with every entry.
func (a *appendix) each(fn func(key, sum []byte)) {
	a.load()
	for slot := range uint32(slots) {
		a.eachIn(slot, math.MaxUint32, fn)
	}
}

// eachIn calls fn with the entries of a slot, unless it is corrupt or its filter has none of the bits.
func (a *appendix) eachIn(slot, bits uint32, fn func(key, sum []byte)) {
	index := a.read(8*slot, 8*slot+12)
	if index == nil || binary.BigEndian.Uint32(index[4:])&bits == 0 {
		return
	}
	b := a.read(binary.BigEndian.Uint32(index), binary.BigEndian.Uint32(index[8:]))
	if len(b) < crc32.Size || binary.BigEndian.Uint32(b) != checksum(a.Seed+slot, b[crc32.Size:]) {
		return
	}
	for b = b[crc32.Size:]; len(b) > 0; {
		var key, sum []byte
		key, b = cutText(b)
		if sum, b = cutText(b); sum != nil {
			fn(key, sum)
		}
	}
}

func (a *appendix) load() {
	all := a.read(0, a.Size)
	a.loaded.CompareAndSwap(nil, &all)
}

// read returns a part of the appendix, or nil if that is out of bounds.
func (a *appendix) read(from, to uint32) []byte {
	if from > to || to > a.Size {
		return nil
	}
	if all := a.loaded.Load(); all != nil {
		return (*all)[from:to]
	}
	b := make([]byte, to-from)
	_, _ = a.file.ReadAt(b, int64(from)) // the checksums reject what is missing
	return b
}
