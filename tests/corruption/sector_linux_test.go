package corruption_test

import "syscall"

const canFault = true

// setReadable decides whether reading a mapped page faults.
func setReadable(page uintptr, readable bool) error {
	protection := uintptr(syscall.PROT_NONE)
	if readable {
		protection = syscall.PROT_READ
	}
	if _, _, errno := syscall.Syscall(syscall.SYS_MPROTECT, page, uintptr(pageSize), protection); errno != 0 {
		return errno
	}
	return nil
}
