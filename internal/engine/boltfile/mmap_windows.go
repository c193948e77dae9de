package boltfile

import "golang.org/x/sys/windows"

// canMap reports whether the address space has a gap of that size.
func canMap(size int) bool {
	gap, err := windows.VirtualAlloc(0, uintptr(size), windows.MEM_RESERVE, windows.PAGE_NOACCESS)
	if err == nil {
		_ = windows.VirtualFree(gap, 0, windows.MEM_RELEASE) // fails only for a wrong address
	}
	return err == nil
}
