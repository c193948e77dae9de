package wal

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/idembolt/idem/internal/platform/dirty"
	"github.com/idembolt/idem/internal/platform/disk"
)

// The header is written once, when the file is made.
//
//	 0  8  "idem-wal"
//	 8  4  format: 1
//	12  4  CRC-32C of the bytes from 16 to 48
//	16 16  id of the store
//	32  8  size of a segment
//	40  8  random; its CRC-32C is the seed of the batches' checksums
//	48  1  1 if the log is shared
//
// Values come from outside, and lie in the segments as they are. Without the seed
// one could be made that is taken for a batch when the segment is used again.
const (
	headerSize    = 4096
	headerUsed    = 48
	headerMagic   = "idem-wal"
	formatVersion = 1
)

// HasMagic reports whether a file that starts with head is a log.
func HasMagic(head []byte) bool { return bytes.HasPrefix(head, []byte(headerMagic)) }

// Create makes an empty log at path that goes on after the flushed
// generation. Nothing may be there. The file is complete and synced before it
// gets its name; the caller syncs the directory.
func Create(path string, c Config, flushed uint64) (*Log, error) {
	defer dirty.Exclude()()
	if c.SegmentBytes <= 0 || c.SegmentBytes%headerSize != 0 {
		return nil, fmt.Errorf("create journal %s: segment size %d is not a multiple of %d", path, c.SegmentBytes, headerSize)
	}
	c = c.withDefaults()
	made, err := place(path, &c)
	if err != nil {
		return nil, fmt.Errorf("create journal %s: %w", path, withoutNames(err))
	}
	l := &Log{opened: made, path: path, config: c, generation: flushed + 1} // CheckIdentity tells if the path names another file by now
	if l.file, err = os.OpenFile(path, os.O_RDWR, 0); err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	if c.Shared {
		dirty.ExcludeReads(l.file)
		enrol(l.file)
	}
	return l, nil
}

// place makes the file under another name and renames it when it is complete.
// The file is closed before that: Windows does not rename one that is open, unless
// it may also be removed while it is in use.
func place(path string, c *Config) (disk.FileID, error) {
	temporary := disk.TemporaryName(path)
	defer os.Remove(temporary)
	f, err := os.OpenFile(temporary, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return disk.FileID{}, err
	}
	if c.Admit != nil {
		err = c.Admit(f)
	}
	if err == nil {
		err = errors.Join(fill(f, c), c.Sync(f))
	}
	made, idErr := disk.IDOf(f)
	if err = errors.Join(err, idErr, f.Close()); err != nil {
		return disk.FileID{}, err
	}
	return made, os.Rename(temporary, path)
}

// withoutNames takes the temporary name, which says nothing to anybody, out of an
// error of the system.
func withoutNames(err error) error {
	if at := (*fs.PathError)(nil); errors.As(err, &at) {
		return at.Err
	}
	if at := (*os.LinkError)(nil); errors.As(err, &at) {
		return at.Err
	}
	return err
}

// fillBytes is small because Linux caches a file in units as large as the writes that made it, and every later write and sync visits
// each block of its unit.
const fillBytes = 16 << 10

// fill writes the header and zeroes: a preallocated file whose blocks were never
// written would change its metadata with the first write to each.
func fill(f *os.File, c *Config) error {
	end := headerSize + 2*c.SegmentBytes
	if c.Shared { // its second segment is never used, and stays a hole
		if _, err := c.WriteAt(f, []byte{0}, end-1); err != nil {
			return err
		}
		end -= c.SegmentBytes
	}
	if err := disk.Preallocate(f, 0, end); err != nil { // on a full disk, fail before writing megabytes
		return err
	}
	header := make([]byte, headerSize)
	copy(header, headerMagic)
	binary.BigEndian.PutUint32(header[8:], formatVersion)
	copy(header[16:], c.Store[:])
	binary.BigEndian.PutUint64(header[32:], uint64(c.SegmentBytes))
	if c.Shared {
		header[headerUsed] = 1
	}
	rand.Read(header[40:headerUsed])
	c.seed = checksum(0, header[40:headerUsed])
	binary.BigEndian.PutUint32(header[12:], checksum(0, header[16:headerUsed]))
	if _, err := c.WriteAt(f, header, 0); err != nil {
		return err
	}
	zeroes := make([]byte, min(end, fillBytes))
	for off := int64(headerSize); off < end; {
		n, err := c.WriteAt(f, zeroes[:min(end-off, int64(len(zeroes)))], off)
		if err != nil {
			return err
		}
		off += int64(n)
	}
	return nil
}

// readHeader checks the header and takes the segment size and the seed from it.
func readHeader(f *os.File, c *Config) error {
	header := make([]byte, headerUsed)
	if _, err := f.ReadAt(header, 0); err != nil {
		return fmt.Errorf("%w: header: %w", ErrCorrupt, err)
	}
	if string(header[:8]) != headerMagic {
		if sum := binary.BigEndian.Uint32(header[12:]); sum == checksum(0, header[16:]) || [headerUsed]byte(header) == [headerUsed]byte{} {
			return fmt.Errorf("%w: header", ErrCorrupt) // its batches may be intact, so nobody should be told to abandon it
		}
		return fmt.Errorf("%w: it is not a journal", ErrForeign)
	}
	if v := binary.BigEndian.Uint32(header[8:]); v != formatVersion {
		return fmt.Errorf("%w: %d, this build supports %d", ErrFormat, v, formatVersion)
	}
	if binary.BigEndian.Uint32(header[12:]) != checksum(0, header[16:]) {
		return fmt.Errorf("%w: header", ErrCorrupt)
	}
	if [16]byte(header[16:32]) != c.Store {
		return fmt.Errorf("%w: it belongs to another store", ErrForeign)
	}
	c.SegmentBytes = int64(binary.BigEndian.Uint64(header[32:]))
	c.seed = checksum(0, header[40:])
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if c.SegmentBytes <= 0 || info.Size() != headerSize+2*c.SegmentBytes {
		return fmt.Errorf("%w: it has %d bytes, not %d and two segments of %d", ErrCorrupt, info.Size(), headerSize, c.SegmentBytes)
	}
	return nil
}
