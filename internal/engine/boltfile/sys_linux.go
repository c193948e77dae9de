package boltfile

import (
	"bytes"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// release gives back the memory of a part of the process that shows a file. What is read there again comes from the file.
func release(address, length uintptr) {
	_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, address, length, syscall.MADV_DONTNEED) // advice that may be declined
}

// nap sleeps briefly. In an idle process time.Sleep takes at least a millisecond.
func nap(d time.Duration) {
	t := syscall.NsecToTimespec(int64(d))
	_ = syscall.Nanosleep(&t, nil) // a signal may shorten it
}

var statm = sync.OnceValues(func() (int, error) { return syscall.Open("/proc/self/statm", syscall.O_RDONLY|syscall.O_CLOEXEC, 0) })

// residentBytes returns how much of all files that the process has mapped is resident, or 0 if that is unknown.
func residentBytes() int64 { return statmBytes(2) }

// mappedBytes returns the size of the process's address space, or 0 if that is unknown.
func mappedBytes() int64 { return statmBytes(0) }

func statmBytes(field int) int64 {
	fd, err := statm()
	if err != nil {
		return 0
	}
	var text [128]byte
	n, _ := syscall.Pread(fd, text[:], 0)
	fields := bytes.Fields(text[:max(n, 0)])
	if len(fields) <= field {
		return 0
	}
	pages, _ := strconv.ParseInt(string(fields[field]), 10, 64)
	return pages * int64(os.Getpagesize())
}
