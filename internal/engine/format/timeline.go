package format

import (
	"cmp"
	"slices"
)

const (
	// chunkEntries bounds how many entries one insertion moves.
	chunkEntries = 256
	// spareEntries is the step in which a chunk grows. Doubling would leave most chunks half empty.
	spareEntries = 16
)

// timedTally is one bucket of a census.
type timedTally struct {
	until int64
	Tally
}

// timeline is a census in order of expiry. It takes half the memory of a map, and finds what has
// expired without reading the rest. It has no empty chunk and no zero tally.
type timeline [][]timedTally

// load is add for entries that mostly arrive in ascending order. It allocates each chunk once.
func (l *timeline) load(until int64, t Tally) {
	var last []timedTally
	if len(*l) > 0 {
		last = (*l)[len(*l)-1]
	}
	if len(last) == chunkEntries && until > endOf(last) && t != (Tally{}) {
		*l = append(*l, append(make([]timedTally, 0, chunkEntries), timedTally{until, t}))
		return
	}
	l.add(until, t)
}

// add adds a tally to its bucket.
func (l *timeline) add(until int64, t Tally) {
	if t == (Tally{}) {
		return
	}
	if len(*l) == 0 {
		*l = append(*l, []timedTally{{until, t}})
		return
	}
	// The last chunk takes whatever lies beyond the others.
	at, _ := slices.BinarySearchFunc((*l)[:len(*l)-1], until, func(chunk []timedTally, until int64) int {
		return cmp.Compare(endOf(chunk), until)
	})
	chunk := (*l)[at]
	i, found := slices.BinarySearchFunc(chunk, until, func(e timedTally, until int64) int {
		return cmp.Compare(e.until, until)
	})
	switch {
	case !found:
		l.insert(at, i, timedTally{until, t})
	case chunk[i].Plus(t) != (Tally{}):
		chunk[i].Tally = chunk[i].Plus(t)
	case len(chunk) == 1:
		*l = slices.Delete(*l, at, at+1)
	default:
		(*l)[at] = trimmed(slices.Delete(chunk, i, i+1))
	}
}

// insert puts an entry at index i of a chunk, which it splits if necessary.
func (l *timeline) insert(at, i int, e timedTally) {
	chunk := (*l)[at]
	if len(chunk) == cap(chunk) {
		chunk = append(make([]timedTally, 0, len(chunk)+spareEntries), chunk...)
	}
	chunk = slices.Insert(chunk, i, e)
	if len(chunk) <= chunkEntries {
		(*l)[at] = chunk
		return
	}
	half := len(chunk) / 2
	*l = slices.Replace(*l, at, at+1, slices.Clone(chunk[:half]), slices.Clone(chunk[half:]))
}

// deleteFunc removes the entries for which del is true. It visits every entry up to a time, and at
// least the first one after it.
func (l *timeline) deleteFunc(upTo int64, del func(timedTally) bool) {
	for at, chunk := range *l {
		end := endOf(chunk)
		(*l)[at] = trimmed(slices.DeleteFunc(chunk, del))
		if end > upTo {
			break
		}
	}
	*l = slices.DeleteFunc(*l, func(chunk []timedTally) bool { return len(chunk) == 0 })
}

func endOf(chunk []timedTally) int64 { return chunk[len(chunk)-1].until }

// trimmed copies a chunk that is mostly empty, so that a few survivors do not keep its memory.
func trimmed(chunk []timedTally) []timedTally {
	if cap(chunk) > 2*(len(chunk)+spareEntries) {
		return slices.Clone(chunk)
	}
	return chunk
}
