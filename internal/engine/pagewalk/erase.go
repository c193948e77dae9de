package pagewalk

import "slices"

// Erase zeroes at most limit free pages, starting at the page from, and returns where to resume, or 0 at the end. The freelist must
// be stored, no reader may need a page on it, and nobody may write to the file meanwhile.
func Erase(f File, m Meta, from uint64, limit int) (next uint64, err error) {
	free, _, err := readFreelist(f, m)
	if err != nil {
		return 0, err
	}
	first, _ := slices.BinarySearch(free, from)
	if free = free[first:]; len(free) > limit {
		free, next = free[:limit], free[limit]
	}
	zeroes := make([]byte, m.PageSize)
	for _, id := range free { // even if it reads as zeroes: after a failed sync, only the page cache may have them
		if _, err := f.WriteAt(zeroes, int64(id)*m.PageSize); err != nil {
			return 0, err
		}
	}
	return next, f.Sync()
}
