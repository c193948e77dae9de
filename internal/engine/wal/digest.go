package wal

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"
)

// Digest identifies the log at path by what is readable of its header, which contains random bytes. It is nil without a log.
func Digest(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	sum := sha256.New()
	_, _ = io.CopyN(sum, f, sectorSize)
	_ = f.Close()
	return sum.Sum(nil)
}

// HasDigest reports whether there is a log at path, and Digest has returned that digest for it.
func HasDigest(path string, digest []byte) bool {
	return digest != nil && bytes.Equal(Digest(path), digest)
}
