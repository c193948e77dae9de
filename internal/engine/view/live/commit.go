package live

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// cachedBytes bounds the pages that a commit keeps. Every lookup reads the same few branches.
const cachedBytes = 1 << 20

var errOvertaken = errors.New("the holder has made another commit")

// commit reads the pages of one commit. They stay intact until the header of the next one is written, so each read is followed by a
// look at the header. Only bytes of the commit ever reach a parser.
type commit struct {
	file io.ReaderAt
	meta pagewalk.Meta

	spare     header // where the next commit writes its header, as last seen
	overtaken bool
	pages     map[int64][]byte // by offset
}

// header is the beginning of a header page, including its checksum.
type header [80]byte

// newestCommit returns the commit that the file has now.
func newestCommit(file io.ReaderAt) (*commit, error) {
	const tries = 3 // the holder may write each header just when it is read
	var err error
	for range tries {
		c := &commit{file: file, pages: make(map[int64][]byte)}
		if c.meta, err = pagewalk.ReadMeta(file, math.MaxUint64); err == nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
}

// isNewest reports whether everything that was read until now belongs to the commit.
func (c *commit) isNewest() bool {
	if c.overtaken {
		return false
	}
	var spare header
	_, err := c.file.ReadAt(spare[:], int64((c.meta.TxID+1)%2)*c.meta.PageSize)
	if err != nil || spare != c.spare || spare == (header{}) { // a seal changes it too
		meta, err := pagewalk.ReadMeta(c.file, math.MaxUint64)
		c.spare, c.overtaken = spare, err != nil || meta != c.meta
	}
	return !c.overtaken
}

// Cached implements pagewalk.Cache.
func (c *commit) Cached(offset int64) []byte { return c.pages[offset] }

// ReadAt implements io.ReaderAt. Readers may swallow its error, so a result counts only while overtaken is false.
func (c *commit) ReadAt(b []byte, offset int64) (int, error) {
	if c.overtaken {
		return 0, errOvertaken
	}
	n, err := c.file.ReadAt(b, offset)
	if !c.isNewest() {
		return 0, errOvertaken
	}
	if err == nil && int64(n) == c.meta.PageSize {
		if len(c.pages)*n >= cachedBytes {
			clear(c.pages)
		}
		c.pages[offset] = append([]byte(nil), b...)
	}
	return n, err
}
