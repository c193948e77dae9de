package disk

import (
	"cmp"
	"os"
)

// CreateUnlinked creates a file for reading and writing in dir, or in os.TempDir if dir is empty. The operating system
// deletes the file when it is closed or the process ends, even by a kill. Its name starts with prefix and serves
// only for error messages: callers must not open or remove it.
func CreateUnlinked(dir, prefix string) (*os.File, error) {
	return createUnlinked(cmp.Or(dir, os.TempDir()), prefix)
}
