package disk

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These are from linux/fs.h and linux/fiemap.h, which x/sys does not cover.
const (
	ioctlFiemap     = 0xc020660b // FS_IOC_FIEMAP, the same on every architecture
	extentLast      = 0x1
	extentUnwritten = 0x800
)

// fiemap is a request for a file's extents, with room for one.
type fiemap struct {
	start, length          uint64
	_, mapped, capacity, _ uint32
	extent                 struct {
		offset, _, length uint64
		_                 [2]uint64
		flags             uint32
		_                 [3]uint32
	}
}

// firstUnallocated returns the first offset of a range at which f has no block of its own, or the
// end of the range. It returns the start if the file system cannot list extents.
func firstUnallocated(f *os.File, start, end int64) int64 {
	for start < end {
		m := fiemap{start: uint64(start), length: uint64(end - start), capacity: 1}
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), ioctlFiemap, uintptr(unsafe.Pointer(&m)))
		from, to := int64(m.extent.offset), int64(m.extent.offset+m.extent.length)
		plain := m.extent.flags&^(extentLast|extentUnwritten) == 0 // not shared, compressed or delayed
		if errno != 0 || m.mapped == 0 || !plain || from > start || to <= start {
			return start
		}
		start = to
	}
	return end
}
