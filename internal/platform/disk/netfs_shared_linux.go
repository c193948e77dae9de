package disk

import (
	"os"
	"strings"
)

// sharedFolders are those of virtual machines, by their type in the mount table. statfs(2) does not
// show them: it reports virtiofs as FUSE, and can report the host's file system for 9P.
var sharedFolders = map[string]string{
	"9p":            "9P",
	"virtiofs":      "virtiofs",
	"fakeowner":     "Docker Desktop's fakeowner",
	"fuse.grpcfuse": "Docker Desktop's gRPC FUSE",
	"fuse.osxfs":    "Docker Desktop's osxfs",
	"vboxsf":        "VirtualBox's vboxsf",
}

func sharedFolder(path string) string {
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it, the type is unknown
	return sharedFolders[mountType(string(table), MountID(path))]
}

// mountType returns the type of a mount in a table as proc_pid_mountinfo(5) describes it, or "".
// The device would not do: a file on fakeowner can have that of the file system below it.
func mountType(table, id string) string {
	for line := range strings.Lines(table) {
		mount, system, _ := strings.Cut(line, " - ")
		if strings.HasPrefix(mount, id+" ") {
			kind, _, _ := strings.Cut(system, " ")
			return kind
		}
	}
	return ""
}
