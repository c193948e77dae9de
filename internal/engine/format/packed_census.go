package format

import (
	"container/heap"
	"encoding/binary"
	"iter"
	"slices"
)

// packBytes is the size at which a pack is complete. Four then share a page.
const packBytes = 900

// pack is a stored sequence of buckets in ascending order. Each has three varints: its distance from
// the previous bucket, or from 0, its items and its bytes.
type pack struct {
	encoded []byte
	last    int64 // its last bucket
	total   Tally // of all its buckets, which spares most readers the varints
}

func (p *pack) add(until int64, t Tally) {
	p.encoded = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(p.encoded, until-p.last), t.Items), t.Bytes)
	p.last, p.total = until, p.total.Plus(t)
}

// value returns the stored form, before it is sealed: the total, then the buckets.
func (p *pack) value() []byte { return append(p.total.encode(), p.encoded...) }

// openPack returns a stored pack, and whether its checksum matches.
func openPack(key, stored []byte) (p pack, ok bool) {
	value := openStatistic(key, stored)
	if len(key) != packKeyBytes || len(value) < tallyBytes {
		return p, false
	}
	return pack{encoded: value[tallyBytes:], last: int64(binary.BigEndian.Uint64(key)), total: decodeTally(value)}, true
}

// first returns the first bucket.
func (p *pack) first() int64 {
	until, _ := binary.Varint(p.encoded)
	return until
}

// each calls fn for every bucket, and reports whether they agree with the rest of the pack.
func (p *pack) each(fn func(until int64, t Tally)) bool {
	r, total := packReader{rest: p.encoded}, Tally{}
	for r.next() {
		fn(r.until, r.Tally)
		total = total.Plus(r.Tally)
	}
	return len(r.rest) == 0 && r.until == p.last && total == p.total
}

// packList is a sequence of buckets in ascending order, as packs.
type packList struct {
	packs   []pack
	buckets int64
}

func (l *packList) add(until int64, t Tally) {
	if len(l.packs) == 0 || len(l.packs[len(l.packs)-1].encoded) >= packBytes {
		l.packs = append(l.packs, pack{encoded: make([]byte, 0, packBytes+3*binary.MaxVarintLen64)})
	}
	l.packs[len(l.packs)-1].add(until, t)
	l.buckets++
}

// packReader is a bucket of a pack, and the bytes that follow it.
type packReader struct {
	timedTally
	rest []byte
}

// next moves to the next bucket. It returns false at the end, and before malformed bytes, which stay in rest.
func (r *packReader) next() bool {
	var fields [3]int64
	rest := r.rest
	for i := range fields {
		field, n := binary.Varint(rest)
		if n <= 0 {
			return false
		}
		fields[i], rest = field, rest[n:]
	}
	r.until, r.Tally, r.rest = r.until+fields[0], Tally{fields[1], fields[2]}, rest
	return true
}

// packHeap orders readers by their buckets.
type packHeap []*packReader

// Len returns the number of readers.
func (h packHeap) Len() int { return len(h) }

// Less reports whether reader i is at an earlier bucket than reader j.
func (h packHeap) Less(i, j int) bool { return h[i].until < h[j].until }

// Swap exchanges two readers.
func (h packHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push appends a reader, for heap.Push.
func (h *packHeap) Push(r any) { *h = append(*h, r.(*packReader)) } //nolint:forcetypeassert // it has nothing else

// Pop removes and returns the last reader, for heap.Pop.
func (h *packHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// sumOfPacks yields the buckets whose sum is not zero, in ascending order.
func sumOfPacks(packs []pack) iter.Seq2[int64, Tally] {
	return func(yield func(int64, Tally) bool) {
		var readers packHeap
		for _, p := range packs {
			if r := (&packReader{rest: p.encoded}); r.next() {
				heap.Push(&readers, r)
			}
		}
		for len(readers) > 0 {
			until, sum := readers[0].until, Tally{}
			for len(readers) > 0 && readers[0].until == until {
				sum = sum.Plus(readers[0].Tally)
				if readers[0].next() {
					heap.Fix(&readers, 0)
				} else {
					heap.Pop(&readers)
				}
			}
			if sum != (Tally{}) && !yield(until, sum) {
				return
			}
		}
	}
}

// CensusEntries collects the entries of the file's census, and holds them at a few bytes per bucket.
// It refers to their memory. The zero value is empty.
type CensusEntries struct {
	packs  []pack
	single packList // the entries that have one bucket
}

// Add takes the next entry in the order of keys, and reports whether it is sound.
func (e *CensusEntries) Add(key, stored []byte) bool {
	if p, ok := openPack(key, stored); ok {
		e.packs = append(e.packs, p)
		return true
	}
	return eachBucketOf(key, stored, e.single.add)
}

// Sum yields the buckets of the census in ascending order.
func (e *CensusEntries) Sum() iter.Seq2[int64, Tally] {
	return sumOfPacks(slices.Concat(e.packs, e.single.packs))
}
