package pagewalk

import "io"

// gapMargin is how many pages of a gap a transaction may fill with branches before it places a leaf.
const gapMargin = 16

// Gaps are the lengths of the stretches of free pages, in the order in which bbolt tries them.
type Gaps []int

// ReadGaps returns the gaps before the page end, and how many pages Cut would leave of the file. The
// freelist must be stored.
func ReadGaps(r io.ReaderAt, m Meta, end uint64) (gaps Gaps, shortest uint64, err error) {
	free, own, err := readFreelist(r, m)
	if err != nil {
		return nil, 0, err
	}
	for i := 0; i < len(free) && free[i] < end; i++ {
		if i == 0 || free[i] != free[i-1]+1 {
			gaps = append(gaps, 0)
		}
		gaps[len(gaps)-1]++
	}
	if list := placeFreelist(free, own, m); list != nil {
		return gaps, list.end, nil
	}
	return gaps, m.Pages, nil
}

// Take reserves adjacent pages for a leaf, and reports whether a gap has room for them.
func (g *Gaps) Take(pages int) bool {
	for len(*g) > 0 && (*g)[0] == 0 {
		*g = (*g)[1:]
	}
	for i, length := range *g {
		if pages == 1 || length >= pages+gapMargin {
			(*g)[i] -= pages
			return true
		}
	}
	return false
}
