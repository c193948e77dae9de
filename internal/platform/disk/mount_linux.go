package disk

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// IsMountPoint reports whether the file at path is mounted by itself, as with docker -v idem.db:/idem.db. Such a file cannot be
// replaced, and its directory is not the one that holds it. The result is false if the system cannot tell.
func IsMountPoint(path string) bool {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, 0, &st)
	if err == nil && st.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
	}
	return hasOwnMountID(path)
}

// hasOwnMountID is IsMountPoint before Linux 5.8. Device numbers would not do: a bind mount may have that of its directory, and an
// ordinary file on overlayfs may not.
func hasOwnMountID(path string) bool {
	file, dir := mountID(path, unix.O_NOFOLLOW), mountID(filepath.Dir(path), 0)
	return file != "" && dir != "" && file != dir
}

// MountID returns the ID that the mount of a file has in /proc/self/mountinfo, or "".
func MountID(path string) string { return strings.TrimSpace(mountID(path, 0)) }

// mountID returns "" if the ID is unknown.
func mountID(path string, flags int) string {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC|flags, 0)
	if err != nil {
		return ""
	}
	info, _ := os.ReadFile("/proc/self/fdinfo/" + strconv.Itoa(fd))
	_ = unix.Close(fd)
	_, rest, _ := strings.Cut(string(info), "mnt_id:")
	id, _, _ := strings.Cut(rest, "\n")
	return id
}
