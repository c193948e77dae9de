package runner

import (
	"os"
	"syscall"
)

// wroteToDisk reports whether a process, or a descendant that was waited for, has made a page of a
// file dirty or has written one directly.
func wroteToDisk(state *os.ProcessState) bool {
	if state == nil {
		return true
	}
	usage, ok := state.SysUsage().(*syscall.Rusage)
	return !ok || usage.Oublock > 0
}
