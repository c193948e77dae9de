package disk

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// directBlock is a multiple of the alignment that direct I/O requires on common disks.
const directBlock = 4096

// readStored is Calls.ReadStored. Nobody else may use f meanwhile.
func readStored(f *os.File, b []byte, off int64) error {
	skip := int(off % directBlock)
	aligned, err := unix.Mmap(-1, 0, (skip+len(b)+directBlock-1)/directBlock*directBlock, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Munmap(aligned) }() // fails only for a wrong address
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags|unix.O_DIRECT)
	}
	if err != nil {
		return errors.ErrUnsupported
	}
	n, err := f.ReadAt(aligned, off-int64(skip))
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETFL, flags); err != nil {
		return err
	}
	switch {
	case n >= skip+len(b):
		copy(b, aligned[skip:])
		return nil
	case errors.Is(err, unix.EINVAL):
		return errors.ErrUnsupported
	}
	return errors.Join(io.ErrUnexpectedEOF, err)
}
