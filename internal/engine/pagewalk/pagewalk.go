// Package pagewalk checks the page structure of a bbolt file by reading it, not
// by mapping it. bbolt's own check, and the walk it makes when it opens a file
// without a stored freelist, run in goroutines of their own and end the process
// when they meet a page that makes no sense or lies behind the end of the file,
// and never end when pages form a circle. This walk returns what is wrong.
//
// It also knows what bbolt keeps to itself: which page a leaf lies in, and how a
// file gets shorter.
//
// bbolt has checksums only in its header pages, so other corruption is found by this evidence:
//   - A page header or element: a page repeats its number, and keys and values follow without gaps,
//     in order.
//   - A branch key or pointer: a child starts with its branch key, leaves have equal depth, and
//     outdated copies are on the freelist.
//   - A pointer to another bucket's leaf: two buckets reach it, and descriptors and filters
//     identify the owner.
//   - A record's key: a miss needs two adjacent items whose checksums match.
//   - A table's root: the descriptor has the first and last key.
//
// Reads can miss a corrupt page pointer in these cases:
//   - While the freelist is omitted, the pointer can lead to an outdated copy of a page, which a
//     check finds for records. If a commit then fails on an I/O error, a corrupt page that no read
//     has seen can end the process.
//   - Until a repair has freed its pages, the pointer can lead to one of them, and return its
//     outdated records.
//   - The pointer can lead to another bucket's page that starts with the same key. Reads miss this
//     in the application's buckets, or if that page's run is unfinished or also corrupt. A check
//     reports it.
package pagewalk

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"math"
	"slices"
	"syscall"

	"github.com/idembolt/idem/internal/engine/storage"
)

// Sizes and flags of bbolt's format, version 2. Integers are in the byte order
// of the machine that wrote the file.
const (
	pageHeaderSize   = 16
	elementSize      = 16 // of branch and leaf pages alike
	bucketHeaderSize = 16
	metaSize         = 64

	flagBranch   = 0x01
	flagLeaf     = 0x02
	flagMeta     = 0x04
	flagFreelist = 0x10
	bucketLeaf   = 0x01

	magic = 0xED0CDAED

	// manyFree stands for a number of free pages that is in the first element of their list.
	manyFree = 0xFFFF
)

// NoFreelist is Meta.Freelist of a file that does not store its free pages.
const NoFreelist = ^uint64(0)

// ErrNoMeta is returned when neither header page of the file is valid.
var ErrNoMeta = errors.New("no valid header page")

// Meta is what a header page says.
type Meta struct {
	PageSize int64
	Root     uint64 // page of the root bucket
	Freelist uint64 // page of the freelist, or NoFreelist
	Pages    uint64 // number of pages in use
	TxID     uint64
}

// HasFreelist reports whether the freelist is stored in the file.
func (m Meta) HasFreelist() bool { return m.Freelist != NoFreelist }

// Size returns the number of bytes up to the last page.
func (m Meta) Size() int64 { return int64(m.Pages) * m.PageSize }

// ReadMeta returns the valid header of the highest transaction not above limit.
func ReadMeta(r io.ReaderAt, limit uint64) (Meta, error) {
	var best Meta
	found := false
	try := func(offset int64) (Meta, bool) {
		m, ok := readMetaAt(r, offset)
		if ok && m.TxID <= limit && (!found || m.TxID > best.TxID) {
			best, found = m, true
		}
		return m, ok
	}
	if m, ok := try(0); ok {
		try(m.PageSize)
	} else {
		for size := int64(1 << 10); size <= 64<<10; size <<= 1 {
			if m, ok := readMetaAt(r, size); ok && m.PageSize == size {
				try(size)
			}
		}
	}
	if !found {
		return Meta{}, ErrNoMeta
	}
	return best, nil
}

// CheckHeaders returns a Problem if only one of the two header pages is sound.
func CheckHeaders(r io.ReaderAt) error {
	m, err := ReadMeta(r, math.MaxUint64)
	for page := uint64(0); page < 2 && err == nil; page++ {
		if _, ok := readMetaAt(r, int64(page)*m.PageSize); !ok {
			return Problem{Page: page, Detail: "one of the two headers is corrupt until the next write"}
		}
	}
	return nil
}

func readMetaAt(r io.ReaderAt, offset int64) (Meta, bool) {
	b := make([]byte, pageHeaderSize+metaSize)
	if _, err := r.ReadAt(b, offset); err != nil {
		return Meta{}, false
	}
	return decodeMeta(b[pageHeaderSize:])
}

// MappedMeta returns the header of a transaction, given a memory map of exactly its pages. It fails if a later commit has overwritten
// that header, or is doing so.
func MappedMeta(data []byte, pageSize int, txID uint64) (Meta, bool) {
	for _, offset := range [...]int{0, pageSize} {
		header := [metaSize]byte(data[offset+pageHeaderSize:]) // a copy cannot change after it is verified
		if u64(header[48:]) != txID {
			continue
		}
		if m, ok := decodeMeta(header[:]); ok && m.PageSize == int64(pageSize) && m.Pages == uint64(len(data)/pageSize) {
			return m, true
		}
	}
	return Meta{}, false
}

// decodeMeta decodes a header and reports whether it is valid.
func decodeMeta(b []byte) (Meta, bool) {
	sum := fnv.New64a()
	sum.Write(b[:metaSize-8])
	if u32(b) != magic || u32(b[4:]) != 2 || u64(b[56:]) != sum.Sum64() {
		return Meta{}, false
	}
	m := Meta{PageSize: int64(u32(b[8:])), Root: u64(b[16:]), Freelist: u64(b[32:]), Pages: u64(b[40:]), TxID: u64(b[48:])}
	return m, m.PageSize >= 512 && m.PageSize <= 64<<10
}

func u16(b []byte) uint16 { return binary.NativeEndian.Uint16(b) }
func u32(b []byte) uint32 { return binary.NativeEndian.Uint32(b) }
func u64(b []byte) uint64 { return binary.NativeEndian.Uint64(b) }

// Problem is one thing that is wrong with the pages of a file.
type Problem struct {
	Page   uint64
	Detail string
	// Leaked marks a page that is neither in use nor free, which only wastes space.
	Leaked bool
}

// Error says it in one line.
func (p Problem) Error() string { return fmt.Sprintf("page %d: %s", p.Page, p.Detail) }

// Is makes a Problem match ErrCorrupt.
func (p Problem) Is(target error) bool { return target == storage.ErrCorrupt }

// Walk visits every page that can be reached from the header, each once, and
// calls report for each problem until it returns false. The error says why the
// file, which has size bytes, could not be read. While a transaction with the
// header's id is open the pages do not change under it.
func Walk(r io.ReaderAt, size int64, m Meta, report func(Problem) bool) error {
	if m.Pages > uint64(size/m.PageSize) {
		report(Problem{Page: m.Pages - 1, Detail: fmt.Sprintf("it lies behind the end of the file, which was truncated: %d bytes of %d are there", size, m.Pages*uint64(m.PageSize))})
		return nil
	}
	w := &walker{r: r, meta: m, seen: make(pageSet, m.Pages/64+1), report: report}
	err := w.bucket(m.Root)
	if err == nil && m.HasFreelist() {
		err = w.freelist()
	}
	if errors.Is(err, errStop) {
		err = nil
	}
	return err
}

// FreePages returns the length of the stored freelist, or 0 if the file has none or it is corrupt.
func FreePages(r io.ReaderAt, m Meta) int {
	free, _, err := readFreelist(r, m)
	if err != nil {
		return 0
	}
	return len(free)
}

const reachedTwice = "it is reached twice"

var errStop = errors.New("stop")

// pageSet is a set of page numbers, a bit each.
type pageSet []uint64

func (s pageSet) has(page uint64) bool { return s[page/64]&(1<<(page%64)) != 0 }
func (s pageSet) add(page uint64)      { s[page/64] |= 1 << (page % 64) }

type walker struct {
	r      io.ReaderAt
	meta   Meta
	seen   pageSet
	report func(Problem) bool
	buf    []byte
}

func (w *walker) problem(page uint64, format string, args ...any) error {
	if w.report(Problem{Page: page, Detail: fmt.Sprintf(format, args...)}) {
		return nil
	}
	return errStop
}

// bucket walks the tree of one bucket. An explicit stack, because a damaged file
// can nest as deep as it has pages.
func (w *walker) bucket(root uint64) error {
	for todo := []link{rootLink(root)}; len(todo) > 0; {
		l := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		page, err := w.page(l.id)
		if err != nil {
			return err
		}
		if page == nil {
			continue
		}
		children, err := l.children(page, w.meta.PageSize)
		if p := (Problem{}); errors.As(err, &p) && !w.report(p) {
			return errStop
		}
		todo = append(todo, children...)
	}
	return nil
}

// page reads a page that is reached for the first time, with its overflow. It
// returns nil after reporting what is wrong with it.
func (w *walker) page(id uint64) ([]byte, error) {
	if id < 2 || id >= w.meta.Pages {
		return nil, w.problem(id, "it is out of bounds: 2 to %d are in use", w.meta.Pages-1)
	}
	page, err := w.read(id, 1)
	if err != nil {
		return nil, w.unreadable(id, err)
	}
	if u64(page) != id {
		return nil, w.problem(id, "it says that it is page %d", u64(page))
	}
	last := id + uint64(u32(page[12:]))
	if last >= w.meta.Pages {
		return nil, w.problem(id, "it continues to page %d, %d are in use", last, w.meta.Pages)
	}
	for p := id; p <= last; p++ {
		if w.seen.has(p) {
			return nil, w.problem(p, reachedTwice)
		}
		w.seen.add(p)
	}
	if last > id {
		if page, err = w.read(id, int64(last-id)+1); err != nil {
			return nil, w.unreadable(id, err)
		}
	}
	return page, nil
}

// read returns pages that stay valid until the next call.
func (w *walker) read(id uint64, pages int64) ([]byte, error) {
	w.buf = slices.Grow(w.buf[:0], int(pages*w.meta.PageSize))[:pages*w.meta.PageSize]
	_, err := w.r.ReadAt(w.buf, int64(id)*w.meta.PageSize)
	return w.buf, err
}

// unreadable reports a page that lies behind the end of the file or in a bad sector. It returns other failures to read.
func (w *walker) unreadable(id uint64, err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return w.problem(id, "it lies behind the end of the file")
	}
	if errors.Is(err, syscall.EIO) {
		return w.problem(id, "it cannot be read: %v", err)
	}
	return err
}

// link is a pointer to a page, with what its parent expects of it.
type link struct {
	id           uint64
	first, limit []byte
	depth        int
	height       *int // of its tree; 0 until a leaf is reached
}

func rootLink(id uint64) link { return link{id: id, depth: 1, height: new(int)} }

// children verifies the page and returns the pages it leads to: those below a branch, and the roots of buckets in a leaf.
func (l link) children(page []byte, pageSize int64) (children []link, err error) {
	n, err := newNode(l.id, page, l.first)
	if err == nil {
		err = n.verify(l.limit, pageSize)
	}
	if err != nil {
		return nil, err
	}
	if !n.leaf {
		for i, limit := n.count-1, l.limit; i >= 0; i-- {
			first := bytes.Clone(n.key(i))
			children, limit = append(children, link{n.child(i), first, limit, l.depth + 1, l.height}), first
		}
		return children, nil
	}
	if *l.height = cmp.Or(*l.height, l.depth); *l.height != l.depth {
		return nil, problemf(l.id, "it is on the wrong level of its tree")
	}
	parent := Bucket{pages: &Pages{meta: Meta{PageSize: pageSize}}}
	for i := range n.count {
		if n.flags(i) != bucketLeaf {
			continue
		}
		if b := parent.Open(n.item(i)); b.inline == nil {
			children = append(children, rootLink(b.root))
		} else if err == nil {
			err = b.Verify()
		}
	}
	return children, err
}

// freePages returns the numbers on the freelist, 8 bytes each; nil if it is none, which it reports.
func (w *walker) freePages() ([]byte, error) {
	page, err := w.page(w.meta.Freelist)
	if err != nil || page == nil {
		return nil, err
	}
	ids, ok := freeIDs(page)
	if !ok {
		return nil, w.problem(w.meta.Freelist, "it is not a freelist")
	}
	return ids, nil
}

// freeIDs returns the page numbers in a freelist page, 8 bytes each.
func freeIDs(page []byte) (ids []byte, ok bool) {
	count, ids := uint64(u16(page[10:])), page[pageHeaderSize:]
	if count == manyFree { // the count did not fit into its field
		count, ids = u64(ids), ids[8:]
	}
	if u16(page[8:]) != flagFreelist || count > uint64(len(ids)/8) {
		return nil, false
	}
	return ids[: 8*count : 8*count], true
}

// freelist checks that the free pages and the reached ones are all there are.
func (w *walker) freelist() error {
	ids, err := w.freePages()
	if err != nil || ids == nil {
		return err
	}
	for ; len(ids) > 0; ids = ids[8:] {
		id := u64(ids)
		if id < 2 || id >= w.meta.Pages || w.seen.has(id) {
			if err := w.problem(id, "it is on the freelist, but is in use or out of bounds"); err != nil {
				return err
			}
			continue
		}
		w.seen.add(id)
	}
	for id := uint64(2); id < w.meta.Pages; id++ {
		if !w.seen.has(id) && !w.report(Problem{Page: id, Detail: "it is neither reached nor free", Leaked: true}) {
			return errStop
		}
	}
	return nil
}
