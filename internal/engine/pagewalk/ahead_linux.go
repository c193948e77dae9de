package pagewalk

import "syscall"

// willNeed starts to read a part of a mapped file, and does not wait for it.
func willNeed(mapped []byte) {
	_ = syscall.Madvise(mapped, syscall.MADV_WILLNEED) // advice that may be declined
}
