package boltfile

import (
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"sync"
)

// bbolt maps the whole file, and beyond 1 GiB it maps 2 GiB at once. A 32-bit process without such
// a gap in its address space could not open a larger file again, so its files are capped.
const (
	cappedBytes = 1 << 30
	largestMap  = math.MaxInt32
)

// ErrSizeLimit is the cause of an ErrNoSpace that free disk space does not cure.
var ErrSizeLimit = errors.New("the file has reached the largest size that this 32-bit process can map: " +
	"purge records, shorten their retention, or move the store to a 64-bit system")

// Limit is the size that a file must not exceed, or 0 for none.
type Limit int64

// ProcessLimit returns the Limit of this process. Every opening calls it before it maps its file,
// so that no store takes up the gap that the first call looks for.
var ProcessLimit = sync.OnceValue(func() Limit {
	if strconv.IntSize == 64 || canMap(largestMap) {
		return 0
	}
	return cappedBytes
})

// admits reports whether new keys may bring the bytes in use to that number. Nobody can free space
// at the limit, so a sixteenth is left to outcomes and deletions.
func (l Limit) admits(used int64) bool { return l == 0 || used <= int64(l-l/16) }

// IsNear reports whether a file of that size is within a quarter of the limit.
func (l Limit) IsNear(size int64) bool { return l > 0 && int64(l-l/4) <= size && size <= int64(l) }

// Limit returns the limit that applies to the file.
func (f *File) Limit() Limit { return f.limit }

// setLimit caps an open file. A larger one has proved that it can be mapped, and is left alone.
func (f *File) setLimit(l Limit) {
	if l == 0 || f.opened.Size > int64(l) {
		return
	}
	// bbolt stops one step of growth before its MaxSize.
	f.limit, f.db.MaxSize, f.db.AllocSize = l, int(l), smallestStep
}

// explainTooLarge adds the way back to an error of bolt.Open if this process cannot map the file.
// It returns nil otherwise.
func explainTooLarge(err error, path string, l Limit) error {
	if l == 0 && strconv.IntSize == 32 {
		l = largestMap
	}
	stat, statErr := os.Stat(path)
	if l == 0 || statErr != nil || stat.Size() <= int64(l) {
		return nil
	}
	return fmt.Errorf("open %s: this 32-bit process cannot map a file of %d MiB (%w): purge and compact the store with a "+
		"64-bit idemctl, and keep its journal with it if you move it", path, stat.Size()>>20, err)
}
