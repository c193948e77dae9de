//go:build unix

package wal

import (
	"errors"
	"os"
	"syscall"
)

// enrol marks the caller as a writer of a shared journal. If that fails, the journal is only flushed sooner.
func enrol(f *os.File) { _ = syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) }

// resign undoes enrol and reports whether no writer is left.
func resign(f *os.File) bool {
	err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN)
	return !errors.Is(err, syscall.EWOULDBLOCK)
}
