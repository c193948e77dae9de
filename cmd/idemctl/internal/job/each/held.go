package each

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/result"
)

const (
	// blockSize is the unit in which a spillFile allocates space.
	blockSize = 64 << 10
	// maxTail is how much of a heldOutput stays in memory. Output that fits its record needs no temporary file.
	maxTail = 2 * runner.MaxChunks
)

// heldOutput is output that waits to be printed, in the frames of a runner.Spool. It is not safe for concurrent use.
type heldOutput struct {
	file   *spillFile
	blocks []block
	tail   []byte // follows the blocks
}

// block is a part of a heldOutput in the spillFile.
type block struct {
	at, size  int64
	unwritten []byte // the part itself, if the file could not take it
}

func (h *heldOutput) empty() bool { return len(h.blocks) == 0 && len(h.tail) == 0 }

// add appends output. Like take and spill, it loses nothing on an error, but then no longer bounds its memory.
func (h *heldOutput) add(stream result.Stream, data []byte) error {
	if len(data) == 0 {
		return nil
	}
	h.tail = binary.AppendUvarint(h.tail, uint64(len(data))<<1|uint64(stream-result.Stdout))
	if h.tail = append(h.tail, data...); len(h.tail) > maxTail {
		return h.spill()
	}
	return nil
}

// take moves all of other to the end of h.
func (h *heldOutput) take(other *heldOutput) (err error) {
	if len(other.blocks) == 1 { // copied, or many small outputs would each occupy a block
		if data, err := h.file.read(other.blocks[0], nil); err == nil {
			h.tail = append(h.tail, data...)
			other.discardBlocks()
		}
	}
	if len(other.blocks) > 0 {
		err = h.spill()
		h.blocks = append(h.blocks, other.blocks...)
	}
	h.tail = append(h.tail, other.tail...)
	other.blocks, other.tail = nil, nil
	if len(h.tail) > maxTail {
		err = cmp.Or(err, h.spill())
	}
	return err
}

// spill moves the tail to the file.
func (h *heldOutput) spill() error {
	rest := h.tail
	for h.tail = nil; len(rest) > 0; {
		if n := len(h.blocks); n == 0 || h.blocks[n-1].size == blockSize || h.blocks[n-1].unwritten != nil {
			h.blocks = append(h.blocks, block{at: h.file.allocate()})
		}
		last := &h.blocks[len(h.blocks)-1]
		n := min(int64(len(rest)), blockSize-last.size)
		if err := h.file.write(rest[:n], last.at+last.size); err != nil {
			h.blocks = append(h.blocks, block{unwritten: rest})
			return fmt.Errorf("temporary file: %w", err)
		}
		rest, last.size = rest[n:], last.size+n
	}
	return nil
}

// release prints the output and frees it.
func (h *heldOutput) release(stdout, stderr io.Writer) error {
	defer h.discard()
	to := runner.NewPrinter(stdout, stderr)
	frames := result.NewOutputDecoder(to.Print)
	var buf []byte
	for _, b := range h.blocks {
		buf = slices.Grow(buf, blockSize)
		data, err := h.file.read(b, buf)
		if err != nil {
			return fmt.Errorf("temporary file: %w", err)
		}
		if err := frames.Decode(data); err != nil {
			return err
		}
	}
	err := frames.Decode(h.tail)
	return cmp.Or(err, to.Err())
}

func (h *heldOutput) discard() {
	h.discardBlocks()
	h.tail = nil
}

func (h *heldOutput) discardBlocks() {
	for _, b := range h.blocks {
		if b.unwritten == nil {
			h.file.free(b.at)
		}
	}
	h.blocks = nil
}

// spillFile is the one temporary file of a batch, however many items hold output. It reuses freed blocks, so its size is the most
// that was held at one time.
type spillFile struct {
	mu     sync.Mutex
	file   *os.File // nil until the first write
	size   int64
	unused []int64
}

func (f *spillFile) allocate() (at int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n := len(f.unused); n > 0 {
		at, f.unused = f.unused[n-1], f.unused[:n-1]
		return at
	}
	f.size += blockSize
	return f.size - blockSize
}

func (f *spillFile) free(at int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unused = append(f.unused, at); int64(len(f.unused))*blockSize == f.size {
		f.size, f.unused = 0, nil
		_ = f.file.Truncate(0) // only returns the space early
	}
}

func (f *spillFile) write(data []byte, at int64) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file == nil {
		if f.file, err = disk.CreateUnlinked("", "idemctl-output-"); err != nil {
			return err
		}
	}
	_, err = f.file.WriteAt(data, at)
	return err
}

// read returns the content of a block, in buf if it fits.
func (f *spillFile) read(b block, buf []byte) ([]byte, error) {
	if b.size == 0 {
		return b.unwritten, nil
	}
	buf = slices.Grow(buf[:0], int(b.size))[:b.size]
	_, err := f.file.ReadAt(buf, b.at)
	return buf, err
}

func (f *spillFile) close() {
	if f.file != nil {
		_ = f.file.Close()
	}
}
