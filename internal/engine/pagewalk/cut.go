package pagewalk

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"slices"
)

// File is what Cut needs of a file.
type File interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// Cut has a file do without the free pages behind its last one in use, so that it can be truncated there. bbolt never does: its files only
// grow. The list of free pages must be stored, and nobody may write to the file meanwhile. Readers can go on, since no page changes that is
// in use.
//
// After a crash at any point the file has the same content, in as many pages as before or in fewer. publish is called with the id of
// the newest transaction before a reader can see it; after an error that follows, nobody knows what is on disk. Without publish being
// called nothing has changed.
func Cut(f File, m Meta, publish func(newest uint64)) error {
	free, own, err := readFreelist(f, m)
	if err != nil {
		return err
	}
	if list := placeFreelist(free, own, m); list != nil && list.end < m.Pages {
		return list.commit(f, m, publish)
	}
	return nil
}

// Reclaim is Cut that also frees the pages which are neither in use nor free, and that no reader may need. It changes nothing in a
// corrupt file.
func Reclaim(f File, m Meta, publish func(newest uint64)) error {
	free, own, err := readFreelist(f, m)
	if err != nil {
		return err
	}
	unreached, _ := Unreached(f, m) // none in a corrupt file
	leaked := slices.DeleteFunc(slices.Clone(unreached), func(id uint64) bool { _, isFree := slices.BinarySearch(free, id); return isFree })
	if len(leaked) == 0 || len(leaked)+len(free) != len(unreached) { // the latter if a pointer leads to an outdated page
		return nil
	}
	// A leaked page may be a bad sector, so the list goes there only if it must.
	if list := cmp.Or(placeFreelist(free, slices.Concat(own, leaked), m), placeFreelist(unreached, own, m)); list != nil {
		return list.commit(f, m, publish)
	}
	return nil
}

// commit writes the list and the headers that name it. It takes only pages that are not in use, so the file is whole with either header.
func (l *shorterList) commit(f File, m Meta, publish func(newest uint64)) error {
	if _, err := f.WriteAt(l.page, int64(l.id)*m.PageSize); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	header := make([]byte, pageHeaderSize+metaSize)
	if _, err := f.ReadAt(header, int64(m.TxID%2)*m.PageSize); err != nil {
		return err
	}
	publish(m.TxID + 2)
	for id := m.TxID + 1; id <= m.TxID+2; id++ { // both headers: what the old one names may be cut off
		l.putInto(header, id)
		if _, err := f.WriteAt(header, int64(id%2)*m.PageSize); err != nil {
			return err
		}
		if err := f.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// readFreelist returns the free pages in order, and the pages that their list takes itself.
func readFreelist(r io.ReaderAt, m Meta) (free, own []uint64, err error) {
	if !m.HasFreelist() {
		return nil, nil, errors.New("the file has no list of its free pages")
	}
	var problem error
	w := &walker{r: r, meta: m, seen: make(pageSet, m.Pages/64+1), report: func(p Problem) bool { problem = p; return false }}
	ids, err := w.freePages()
	if err != nil {
		return nil, nil, errors.Join(problem, err)
	}
	for id := m.Freelist; id < m.Pages && w.seen.has(id); id++ {
		own = append(own, id)
	}
	for ; len(ids) > 0; ids = ids[8:] {
		id := u64(ids)
		if id < 2 || id >= m.Pages || w.seen.has(id) {
			return nil, nil, Problem{Page: id, Detail: "it is on the freelist, but is in use or out of bounds"}
		}
		w.seen.add(id)
		free = append(free, id)
	}
	slices.Sort(free)
	return free, own, nil
}

// shorterList is the list of free pages of a file that is to be cut.
type shorterList struct {
	id   uint64 // of its first page
	end  uint64 // number of pages that the file keeps
	page []byte
}

// placeFreelist makes the list for the shortest file that has room for it. It returns nil if the list fits nowhere.
func placeFreelist(free, own []uint64, m Meta) *shorterList {
	all := slices.Concat(free, own) // the old list's pages are free once the new one counts
	slices.Sort(all)
	end, kept := m.Pages, len(all)
	for kept > 0 && all[kept-1] == end-1 {
		kept, end = kept-1, end-1
	}
	l := &shorterList{}
	for ids := all[:kept]; ; {
		pages := (pageHeaderSize + 8*(len(ids)+1) + int(m.PageSize) - 1) / int(m.PageSize)
		if pages*int(m.PageSize) <= len(l.page) {
			l.putIDs(ids, int(m.PageSize))
			return l
		}
		l.page, l.id = make([]byte, pages*int(m.PageSize)), firstRun(free, pages)
		if l.end = max(end, l.id+uint64(pages)); l.id == 0 {
			return nil
		}
		// If it lies behind the end that was aimed at, more pages stay free before it.
		ids = slices.DeleteFunc(slices.Clone(all), func(id uint64) bool { return id >= l.end || id >= l.id && id < l.id+uint64(pages) })
	}
}

// firstRun returns the first of n free pages in a row, or 0.
func firstRun(free []uint64, n int) uint64 {
	for i, first := 0, 0; i < len(free); i++ {
		if free[i] != free[first]+uint64(i-first) {
			first = i
		}
		if i-first+1 == n {
			return free[first]
		}
	}
	return 0
}

// putIDs fills in the page.
func (l *shorterList) putIDs(ids []uint64, pageSize int) {
	binary.NativeEndian.PutUint64(l.page, l.id)
	binary.NativeEndian.PutUint16(l.page[8:], flagFreelist)
	binary.NativeEndian.PutUint32(l.page[12:], uint32(len(l.page)/pageSize-1))
	at := l.page[pageHeaderSize:]
	if len(ids) < manyFree {
		binary.NativeEndian.PutUint16(l.page[10:], uint16(len(ids)))
	} else {
		binary.NativeEndian.PutUint16(l.page[10:], manyFree)
		binary.NativeEndian.PutUint64(at, uint64(len(ids)))
		at = at[8:]
	}
	for i, id := range ids {
		binary.NativeEndian.PutUint64(at[8*i:], id)
	}
}

// putInto makes a header page that of a later transaction, which has the same content and this list.
func (l *shorterList) putInto(header []byte, txID uint64) {
	binary.NativeEndian.PutUint64(header, txID%2)
	b := header[pageHeaderSize:]
	binary.NativeEndian.PutUint64(b[32:], l.id)
	binary.NativeEndian.PutUint64(b[40:], l.end)
	binary.NativeEndian.PutUint64(b[48:], txID)
	sum := fnv.New64a()
	sum.Write(b[:metaSize-8])
	binary.NativeEndian.PutUint64(b[56:], sum.Sum64())
}
