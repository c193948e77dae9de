package pagewalk

import (
	"os"
	"unsafe"
)

// bbolt turns off the kernel's read-ahead for its map, which suits lookups. A scan or a large value
// that is not cached would then wait for the disk once per page, so they request their pages.
// The kernel's own read-ahead would read many times the bytes when memory is short.
const (
	// aheadBytes is the size of one request. Linux may ignore the rest of a longer one.
	aheadBytes = 128 << 10
	// gapBytes is the longest unneeded stretch within a request. A memory card reads about as much
	// in the time of another request.
	gapBytes = 32 << 10
	// largeBytes is the size from which a value is worth a system call. It slows the replay of a
	// smaller one that is cached, and a scan's requests cover the leaves of those.
	largeBytes = aheadBytes / 2
	// aheadAfter is how many leaves a cursor finishes before it requests any, so that lookups and
	// short scans read nothing extra. It then requests up to aheadFactor times what it has read.
	aheadAfter  = 2
	aheadFactor = 4
)

// readAhead is how far a cursor has read, and what it has requested.
type readAhead struct {
	leaves    uint64 // that the cursor has finished
	leafBytes uint64 // of the last one, which the next ones probably have too
	low, high uint64 // the first and the last page of the last request
}

// finished counts a leaf.
func (a *readAhead) finished(leaf *node) {
	a.leaves, a.leafBytes = a.leaves+1, uint64(len(leaf.data))
}

// before requests the next child of a branch together with the following ones that lie near it,
// unless the last request included it. That request ended with the first page of a child.
func (a *readAhead) before(p *Pages, at *position) {
	id := at.child(at.next)
	if a.leaves < aheadAfter || a.low <= id && id < a.high || id >= p.meta.Pages {
		return
	}
	size := uint64(p.meta.PageSize)
	most, step := min(aheadBytes, aheadFactor*a.leaves*a.leafBytes)/size, (a.leafBytes+gapBytes)/size
	a.low, a.high = id, id
	for i := at.next + 1; i < at.count; i++ {
		low, high := min(a.low, at.child(i)), max(a.high, at.child(i))
		if high >= p.meta.Pages || high-low >= min(most, a.high-a.low+step) {
			break
		}
		a.low, a.high = low, high
	}
	p.request(a.low*size, (a.high-a.low+1)*size)
}

// WillRead announces that the caller is about to read a whole value, which need not lie in the
// file. A cursor or a lookup cannot do so itself, because many callers need only the value's start.
func (b Bucket) WillRead(value []byte) {
	if len(value) >= largeBytes && b.Exists() {
		b.pages.request(address(value)-address(b.pages.mapped), uint64(len(value)))
	}
}

func address(b []byte) uint64 {
	return uint64(uintptr(unsafe.Pointer(unsafe.SliceData(b)))) //nolint:gosec // it never becomes a pointer again
}

// request starts to read a part of a mapped file, if it has several pages.
func (p *Pages) request(offset, length uint64) {
	if length < 2*uint64(p.meta.PageSize) {
		return
	}
	eachRequest(p.mapped, offset, length, uint64(os.Getpagesize()), willNeed)
}

// eachRequest divides a part of a map into requests that start on the kernel's pages, which can be
// larger than the file's. It ignores a part that does not lie within the map.
func eachRequest(mapped []byte, offset, length, kernelPage uint64, request func([]byte)) {
	size := uint64(len(mapped))
	if offset > size || length > size-offset {
		return
	}
	end, step := offset+length, max(aheadBytes, kernelPage)
	for from := offset - offset%kernelPage; from < end; from += step {
		request(mapped[from:min(from+step, end)])
	}
}
