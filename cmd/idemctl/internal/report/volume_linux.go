package report

import (
	"syscall"

	"github.com/idembolt/idem/internal/platform/netfs"
)

func volumeOf(path string) volume {
	var s syscall.Statfs_t
	if err := syscall.Statfs(path, &s); err != nil {
		return volume{} // no service depends on what is told of the disk
	}
	size := int64(s.Bsize)
	return volume{
		network: netfs.Name(path),
		total:   int64(s.Blocks-s.Bfree+s.Bavail) * size, free: int64(s.Bavail) * size,
	}
}
