package disk

import (
	"os"
	"path/filepath"
	"syscall"
)

// Capacity returns the bytes of the volume of path, or of its project quota, without those that only root
// may use. Both are zero if they are unknown.
func Capacity(path string) (total, free int64) {
	stat, err := os.Lstat(path)
	if err == nil && stat.Mode().IsRegular() && !IsMountPoint(path) {
		path = filepath.Dir(path) // only a directory reports its project quota
	}
	var s syscall.Statfs_t
	if err := syscall.Statfs(path, &s); err != nil {
		return 0, 0
	}
	size := int64(s.Bsize)
	return int64(s.Blocks-s.Bfree+s.Bavail) * size, int64(s.Bavail) * size
}

// SpaceOf returns the state of a directory's volume, or the zero Space if it is unknown.
func SpaceOf(dir string) Space {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return Space{}
	}
	return Space{Full: s.Blocks > 0 && s.Bavail == 0 || s.Files > 0 && s.Ffree == 0, Blocks: s.Bfree, Inodes: s.Ffree}
}
