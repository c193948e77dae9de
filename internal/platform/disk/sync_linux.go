package disk

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/platform/dirty"
)

// SyncData makes the content of a file durable, by whomever it was written. The file has its
// final size, and its blocks were written before.
func SyncData(f *os.File) error {
	defer dirty.Exclude()()
	for {
		if err := unix.Fdatasync(int(f.Fd())); err != unix.EINTR {
			return err
		}
	}
}
