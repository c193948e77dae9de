//go:build unix

package job

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// stampGrain is the coarsest resolution of a file's times, that of FAT. A write within that time of
// the previous one may leave them as they are.
const stampGrain = 2 * time.Second

// stampOf returns the stamp of a regular file whose times are old enough at now, or the zero stamp.
// It omits the device, whose number can change with every mount.
func stampOf(path string, now time.Time) stamp {
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return stamp{}
	}
	modified, changed := time.Unix(st.Mtim.Unix()), time.Unix(st.Ctim.Unix())
	if min(now.Sub(modified), now.Sub(changed)) <= stampGrain {
		return stamp{}
	}
	text := fmt.Sprintf("%d %d %d %d %s", st.Size, modified.UnixNano(), changed.UnixNano(), st.Ino, path)
	return stamp{text: text, size: st.Size}
}
