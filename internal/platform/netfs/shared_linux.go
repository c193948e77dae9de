package netfs

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// sharedFolders are those of virtual machines, by their type in the mount table. statfs(2) does not
// show them: it reports virtiofs as FUSE, and can report the host's file system for 9P.
var sharedFolders = map[string]string{"9p": "9P", "virtiofs": "virtiofs"}

func sharedFolder(path string) string {
	var s unix.Stat_t
	if unix.Stat(path, &s) != nil {
		return ""
	}
	device := uint64(s.Dev)                         //nolint:unconvert // it is narrower on some architectures
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it, the type is unknown
	return sharedFolders[mountType(string(table), fmt.Sprintf("%d:%d", unix.Major(device), unix.Minor(device)))]
}

// mountType returns the type of a device in a table as proc_pid_mountinfo(5) describes it, or "".
func mountType(table, device string) string {
	for line := range strings.Lines(table) {
		mount, system, _ := strings.Cut(line, " - ")
		fields := strings.Fields(mount)
		if len(fields) > 2 && fields[2] == device {
			kind, _, _ := strings.Cut(system, " ")
			return kind
		}
	}
	return ""
}
