package wal

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"
	"slices"
)

// digest identifies the journal at path by what is readable of its header, which contains random bytes. It is nil without a journal.
func digest(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	sum := sha256.New()
	_, _ = io.CopyN(sum, f, sectorSize)
	_ = f.Close()
	return sum.Sum(nil)
}

// Digests identifies all journals alongside a store. It is nil if there is none.
func Digests(store string) (digests []byte) {
	for _, path := range Paths(store) {
		digests = append(digests, digest(path)...)
	}
	return digests
}

// HasDigest reports whether there is a journal at path, and a result of Digests includes it.
func HasDigest(path string, digests []byte) bool {
	for known := range slices.Chunk(digests, sha256.Size) {
		if bytes.Equal(digest(path), known) {
			return true
		}
	}
	return false
}
