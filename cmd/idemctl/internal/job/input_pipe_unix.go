//go:build unix

package job

import (
	"fmt"
	"io"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

// inheritedPipe is an input that the command can read from descriptors too. It may be a socket, which ksh and Node.js use as a pipe.
type inheritedPipe struct {
	path    string
	readers []int // in ascending order
	endless bool  // this process holds a writing end
}

func inheritedPipeAt(path string) (pipe inheritedPipe, ok bool) {
	var named unix.Stat_t
	err := unix.Stat(path, &named)
	kind := named.Mode & unix.S_IFMT
	if err != nil || kind != unix.S_IFIFO && kind != unix.S_IFSOCK {
		return pipe, false
	}
	if fd, shared := inherited(path); shared {
		_ = unix.Fstat(fd, &named) // outside Linux, /dev/fd can show other numbers than the descriptor
	}
	pipe.path = path
	for _, fd := range runner.InheritedDescriptors() {
		var open unix.Stat_t
		if unix.Fstat(fd, &open) != nil || open.Dev != named.Dev || open.Ino != named.Ino {
			continue
		}
		flags, _ := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
		mode := flags & unix.O_ACCMODE
		if mode != unix.O_WRONLY && fd != unix.Stdout && fd != unix.Stderr { // one socket can be input and output
			pipe.readers = append(pipe.readers, fd)
		}
		if mode != unix.O_RDONLY && kind == unix.S_IFIFO && runtime.GOOS == "linux" { // the pipes of BSD have two directions
			pipe.endless = true
		}
	}
	return pipe, len(pipe.readers) > 0
}

// copyTo reads from a descriptor. Opening a named pipe again would wait for another writer, and a socket cannot be opened.
func (p inheritedPipe) copyTo(w io.Writer) error {
	if p.endless {
		return fmt.Errorf("the pipe %s never ends, because idemctl has inherited its writing end: open it only for reading", p.path)
	}
	fd, err := unix.FcntlInt(uintptr(p.readers[0]), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return &os.PathError{Op: "open", Path: p.path, Err: err}
	}
	f := os.NewFile(uintptr(fd), p.path)
	defer func() { _ = f.Close() }()
	return replaceByCopy(w, f, p.readers...)
}

// exhaustedInputs returns the paths that count as empty, because an earlier one reads the same pipe. A path that names the descriptor
// of that earlier one has its content instead. Stored fingerprints depend on this rule.
func exhaustedInputs(paths []string) map[string]bool {
	exhausted := map[string]bool{}
	firstPaths := map[int]string{} // by the pipe's lowest descriptor
	for _, path := range paths {
		pipe, ok := inheritedPipeAt(path)
		if !ok {
			continue
		}
		first, seen := firstPaths[pipe.readers[0]]
		if !seen {
			firstPaths[pipe.readers[0]] = path
			continue
		}
		firstFD, firstShared := inherited(first)
		fd, shared := inherited(path)
		info, err := os.Lstat(path)
		ownName := err == nil && info.Mode()&os.ModeNamedPipe != 0 // as opposed to a link to a descriptor
		exhausted[path] = !firstShared || !shared || fd != firstFD || ownName
	}
	return exhausted
}
