//go:build linux || darwin

package each

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// mayPrompt reports whether another program may be prompting on the terminal: this process is in the background, or echo is off, as
// for a password or a line editor.
func mayPrompt(terminal io.Writer) bool {
	file, ok := terminal.(*os.File)
	if !ok {
		return false
	}
	fd := int(file.Fd())
	if group, err := foregroundGroup(fd); err == nil && group != unix.Getpgrp() {
		return true
	}
	mode, err := unix.IoctlGetTermios(fd, getTermios)
	return err == nil && mode.Lflag&unix.ECHO == 0
}
