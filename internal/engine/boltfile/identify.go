package boltfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"

	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

// headBytes covers both header pages at every page size.
const headBytes = 512 << 10

// headOf returns the start of a regular file, or nil.
func headOf(path string) []byte {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	head, _ := readHead(f, headBytes) // whoever opens it reports the error
	return head
}

// HasHeader reports whether the file at path has a header page of bbolt.
func HasHeader(path string) bool { return hasBoltMagic(headOf(path)) }

// RejectJournal returns ErrNotIdem if path holds a journal, or is the place of another store's journal.
func RejectJournal(path string) error {
	head := headOf(path)
	store, named := wal.StoreOf(path)
	switch {
	case named && (wal.HasMagic(head) || !hasBoltMagic(head) && HasHeader(store)):
		return fmt.Errorf("%w: %s is the journal of the store %s", storage.ErrNotIdem, path, store)
	case wal.HasMagic(head):
		return fmt.Errorf("%w: %s is a journal, which belongs next to its store under its original name", storage.ErrNotIdem, path)
	}
	return nil
}

// hasMarker reports whether a file without headers contains the marker. The list of buckets can be on any page, so it reads the
// whole file if the head may be that of a store.
func hasMarker(f *os.File, head, marker []byte) bool {
	if found := bytes.Contains(head, marker); found || !mayBePages(head) {
		return found
	}
	chunk := make([]byte, headBytes+len(marker))
	for offset := int64(0); ; offset += headBytes {
		n, err := f.ReadAt(chunk, offset)
		if found := bytes.Contains(chunk[:n], marker); found || err != nil {
			return found
		}
	}
}

// mayBePages reports whether the head of a file is all zeros, or has a page that starts with its own number.
func mayBePages(head []byte) bool {
	for size := 1 << 10; size <= 64<<10; size <<= 1 {
		for id := 2; id*size+8 <= len(head); id++ {
			if binary.NativeEndian.Uint64(head[id*size:]) == uint64(id) {
				return true
			}
		}
	}
	return len(bytes.TrimLeft(head, "\x00")) == 0
}
