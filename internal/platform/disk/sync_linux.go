package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncData makes the content of a file durable, by whomever it was written. The file has its
// final size, and its blocks were written before.
func SyncData(f *os.File) error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); err != unix.EINTR {
			return err
		}
	}
}
