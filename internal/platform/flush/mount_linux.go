package flush

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// mountID returns a name for the file system of dir that changes when that is mounted again, or "".
//
// ext4 and XFS get a new directory in sysfs each time, whose inode is the same in every container.
// Any other file system has only the ID of its mount, which needs Linux 6.8 and differs between
// mount namespaces.
func mountID(dir string) string {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_MNT_ID_UNIQUE, &st) != nil {
		return ""
	}
	if device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", st.Dev_major, st.Dev_minor)); err == nil {
		for _, system := range []string{"ext4", "xfs"} {
			var entry unix.Stat_t
			if name := filepath.Join(system, filepath.Base(device)); unix.Stat("/sys/fs/"+name, &entry) == nil {
				return fmt.Sprintf("%s:%d", name, entry.Ino)
			}
		}
	}
	if st.Mask&unix.STATX_MNT_ID_UNIQUE == 0 {
		return ""
	}
	return fmt.Sprintf("mount:%d", st.Mnt_id)
}
