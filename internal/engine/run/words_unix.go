//go:build unix

package run

import (
	"runtime"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// newWords returns zeroed words that are valid while their owner is reachable. They are outside
// Go's heap, where the garbage collector would allow as much garbage again.
func newWords(owner *RoutingFilter, n int) []atomic.Uint64 {
	memory, err := unix.Mmap(-1, 0, 8*n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return make([]atomic.Uint64, n)
	}
	runtime.AddCleanup(owner, func(memory []byte) { _ = unix.Munmap(memory) }, memory) // fails only for a wrong address
	return unsafe.Slice((*atomic.Uint64)(unsafe.Pointer(&memory[0])), n)               //nolint:gosec // a map is aligned, and holds no pointers
}
