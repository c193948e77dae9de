package archive

import (
	"encoding/json"
	"io"
	"os"
)

// HeaderOf returns the header of a regular file, if that is readable and begins with one.
func HeaderOf(path string) (h Header, found bool) {
	f, err := os.Open(path)
	if err != nil {
		return h, false
	}
	defer func() { _ = f.Close() }()
	text, err := newLines(f)
	if err == nil {
		err = json.NewDecoder(io.LimitReader(text.in, maxLine)).Decode(&h)
	}
	return h, err == nil && h.Format != 0
}

// IsPurgeBackup reports whether a regular file begins with the header of a purge's backup.
func IsPurgeBackup(path string) bool {
	h, found := HeaderOf(path)
	return found && h.PurgeBackup
}

// IsWhole reports whether a file is an intact export that lacks no record because of corruption.
func IsWhole(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	contents, err := Read(f, nil)
	return err == nil && contents.Damaged == 0
}
