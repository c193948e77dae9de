//go:build !linux

package runner

import "os"

// wroteToDisk assumes that a process has written, because only Linux counts delayed writes.
func wroteToDisk(*os.ProcessState) bool { return true }
