package pagewalk

import (
	"io"
	"slices"
)

// gapMargin is how many pages of a gap a transaction may fill with branches before it places a leaf.
const gapMargin = 16

// Gaps are the lengths of the stretches of free pages, in the order in which bbolt tries them.
type Gaps []int

// Room describes the free pages of a file that should end before a certain page.
type Room struct {
	Gaps     Gaps   // before that page
	Shortest uint64 // how many pages Cut would leave of the file
	// Blocked means that the last leaf fits into no gap, so moving the others would gain nothing.
	Blocked bool
}

// ReadRoom returns the room before the page end. The freelist must be stored.
func ReadRoom(r io.ReaderAt, m Meta, end uint64) (Room, error) {
	free, own, err := readFreelist(r, m)
	if err != nil {
		return Room{}, err
	}
	var gaps Gaps
	for i := 0; i < len(free) && free[i] < end; i++ {
		if i == 0 || free[i] != free[i-1]+1 {
			gaps = append(gaps, 0)
		}
		gaps[len(gaps)-1]++
	}
	last, err := lastLeafPages(r, m, free, end)
	room := Room{Gaps: gaps, Shortest: m.Pages, Blocked: last > 0 && !slices.ContainsFunc(gaps, fits(last))}
	if list := placeFreelist(free, own, m); list != nil {
		room.Shortest = list.end
	}
	return room, err
}

// lastLeafPages returns the length of the last leaf, or 0 if it starts before the page from. It reads
// only page headers, backwards. A value that imitates one can falsify the result, but nothing else.
func lastLeafPages(r io.ReaderAt, m Meta, free []uint64, from uint64) (int, error) {
	var header [pageHeaderSize]byte
	for id := m.Pages - 1; id >= max(from, 2); id-- {
		if n := len(free); n > 0 && free[n-1] == id {
			free = free[:n-1]
			continue
		}
		if _, err := r.ReadAt(header[:], int64(id)*m.PageSize); err != nil {
			return 0, err
		}
		if u64(header[:]) == id && u16(header[8:]) == flagLeaf {
			return int(u32(header[12:])) + 1, nil
		}
	}
	return 0, nil
}

// fits returns a test of whether a gap has room for a leaf of that many pages.
func fits(pages int) func(gap int) bool {
	return func(gap int) bool { return pages == 1 && gap > 0 || gap-gapMargin >= pages }
}

// Take reserves adjacent pages for a leaf, and reports whether a gap has room for them.
func (g *Gaps) Take(pages int) bool {
	for len(*g) > 0 && (*g)[0] == 0 {
		*g = (*g)[1:]
	}
	i := slices.IndexFunc(*g, fits(pages))
	if i >= 0 {
		(*g)[i] -= pages
	}
	return i >= 0
}
