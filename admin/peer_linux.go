package admin

import (
	"fmt"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/platform/disk"
)

// callerAt returns who is at the other end of a unix socket.
func callerAt(conn net.Conn) (who caller, known bool) {
	c, ok := conn.(*net.UnixConn)
	if !ok {
		return who, false
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return who, false
	}
	_ = raw.Control(func(fd uintptr) {
		if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			who, known = caller{int(cred.Uid), int(cred.Pid)}, true
		}
	})
	return who, known
}

// maxSocketPath is how many bytes the kernel takes.
const maxSocketPath = 107

// shortPath returns a path of the same file that the kernel takes for a socket, until release is called.
func shortPath(path string) (short string, release func(), err error) {
	if len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	dir, err := os.Open(disk.PathBeside(path, "."))
	if err != nil {
		return "", nil, err
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path)), func() { _ = dir.Close() }, nil
}
