package boltfile

import (
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// A memo is a few bytes in the header page that the next commit overwrites. It costs no sync, and a crash may lose it.
const (
	memoOffset = 512 // the sector of the header is not touched
	memoHeader = 4 + 2
	memoEnd    = 4096
)

// memoPlace returns where the memo of the last commit is.
func memoPlace(m pagewalk.Meta) (offset int64, size int) {
	return int64((m.TxID+1)%2)*m.PageSize + memoOffset, int(min(m.PageSize, memoEnd)) - memoOffset
}

func memoSum(m pagewalk.Meta, memo []byte) uint32 {
	return crc32.Update(uint32(m.TxID), crc32.MakeTable(crc32.Castagnoli), memo)
}

// Memo returns what SetMemo has written since a commit, or nil.
func (f *File) Memo(m pagewalk.Meta) []byte { return ReadMemo(f.handle, m) }

// ReadMemo is Memo for a file that another process may hold.
func ReadMemo(r io.ReaderAt, m pagewalk.Meta) []byte {
	offset, size := memoPlace(m)
	b := make([]byte, size)
	if _, err := r.ReadAt(b, offset); err != nil || size < memoHeader {
		return nil
	}
	end := memoHeader + int(binary.BigEndian.Uint16(b[4:]))
	if end > size || binary.BigEndian.Uint32(b) != memoSum(m, b[memoHeader:end]) {
		return nil
	}
	return b[memoHeader:end]
}

// SetMemo replaces the memo and reports whether that was possible. m is the last commit, and no other may be in progress.
func (f *File) SetMemo(m pagewalk.Meta, memo []byte) bool {
	offset, size := memoPlace(m)
	if memoHeader+len(memo) > size {
		return false
	}
	b := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, memoSum(m, memo)), uint16(len(memo)))
	_, err := f.handle.WriteAt(append(b, memo...), offset)
	return err == nil
}
