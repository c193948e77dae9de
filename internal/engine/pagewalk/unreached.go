package pagewalk

import "io"

// Unreached returns the pages that neither a bucket nor the stored freelist occupies, free ones included. It returns none, and false,
// for a corrupt file, where they may belong below a corrupt branch.
func Unreached(r io.ReaderAt, m Meta) (pages []uint64, sound bool) {
	w := &walker{r: r, meta: m, seen: make(pageSet, m.Pages/64+1), report: func(Problem) bool { return false }}
	err := w.bucket(m.Root)
	if err == nil && m.HasFreelist() {
		_, err = w.page(m.Freelist)
	}
	for id := uint64(2); id < m.Pages && err == nil; id++ {
		if !w.seen.has(id) {
			pages = append(pages, id)
		}
	}
	return pages, err == nil
}
