// Package checked verifies pages before bbolt touches them. On a corrupt page bbolt may recurse forever, report a key as absent,
// or rewrite the page so that nothing shows the corruption any more.
package checked

import (
	"bytes"
	"io"
	"math"
	"unsafe"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Meta returns the header that a transaction started from, with the transaction's own ID: that of a writer is one higher.
func Meta(tx *bolt.Tx) pagewalk.Meta {
	_, meta := mapping(tx)
	return meta
}

// Pages returns the committed pages that a transaction started from, without its own writes. They are valid until it ends.
func Pages(tx *bolt.Tx) *pagewalk.Pages { return pagewalk.Mapped(mapping(tx)) }

// Root returns the root bucket of Pages.
func Root(tx *bolt.Tx) pagewalk.Bucket { return Pages(tx).Root() }

// mapping returns a transaction's part of bbolt's memory map, and its Meta. Only a commit moves the map, after all readers have ended.
func mapping(tx *bolt.Tx) ([]byte, pagewalk.Meta) {
	info := tx.DB().Info()
	data := unsafe.Slice((*byte)(unsafe.Add(nil, info.Data)), tx.Size()) //nolint:gosec // the address is outside the Go heap
	base := uint64(tx.ID())                                              //nolint:gosec // an open transaction's ID is not negative
	if tx.Writable() {
		base--
	}
	meta, ok := pagewalk.MappedMeta(data, info.PageSize, base)
	if !ok {
		return data, copiedMeta(tx)
	}
	meta.TxID = uint64(tx.ID()) //nolint:gosec // as above
	return data, meta
}

// copiedMeta is Meta after a later commit has overwritten the header in the file. It starts a backup and keeps only the first page,
// which bbolt builds in memory.
func copiedMeta(tx *bolt.Tx) pagewalk.Meta {
	var first firstPage
	_, _ = tx.WriteTo(&first) // firstPage makes it fail
	if first.meta == (pagewalk.Meta{}) {
		panic("this version of bbolt is not supported: its backups do not start with a header")
	}
	return first.meta
}

// firstPage is a writer that decodes a header and accepts nothing.
type firstPage struct{ meta pagewalk.Meta }

func (p *firstPage) Write(page []byte) (int, error) {
	p.meta, _ = pagewalk.ReadMeta(bytes.NewReader(page), math.MaxUint64) // zero if it is invalid
	return 0, io.ErrShortWrite
}
