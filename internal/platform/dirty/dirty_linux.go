package dirty

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// The state is global because the kernel's counters belong to the process. Charges are in blocks
// of 512 bytes, modulo 2^32, which is all that a 32-bit system reports.
var (
	watches atomic.Int64

	mu       sync.Mutex         // never held while waiting for a disk
	excluded uint32             // the charges of the calls of Exclude that have ended
	inside   = map[int]uint32{} // the threads within Exclude, and their charges at its start
)

// Exclude keeps what this goroutine writes out of every Count, until the goroutine calls end. It
// must enclose each call by which a store changes or syncs its files, and no code of a user. Calls
// may be nested. Without a Watch, it costs one atomic load.
func Exclude() (end func()) {
	if watches.Load() == 0 {
		return func() {}
	}
	runtime.LockOSThread()
	thread, before := unix.Gettid(), charged(unix.RUSAGE_THREAD)
	mu.Lock()
	defer mu.Unlock()
	if _, nested := inside[thread]; nested {
		return runtime.UnlockOSThread
	}
	inside[thread] = before
	return func() {
		defer runtime.UnlockOSThread()
		added := charged(unix.RUSAGE_THREAD) - before
		mu.Lock()
		defer mu.Unlock()
		excluded += added
		delete(inside, thread)
	}
}

// ExcludeReads keeps reads of a store's open file from updating its access time, for which ext4
// without a journal charges the reader. It has no effect on a file of another user.
func ExcludeReads(f *os.File) {
	if flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0); err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags|unix.O_NOATIME)
	}
}

// Watch keeps Exclude in effect.
type Watch struct {
	blind bool // the kernel may keep no accounts
}

// NewWatch returns a Watch, which must be closed. What a store was already writing is not excluded.
func NewWatch() *Watch {
	watches.Add(1)
	cleanOpenFiles()
	_, err := os.Stat("/proc/self/io")
	return &Watch{blind: err != nil}
}

// cleanOpenFiles starts to write the dirty pages of the process's open files, so that the next
// write to one is charged, such as that of a row after a header. It does not wait for the disk,
// and so takes no write error away from the file's owner.
func cleanOpenFiles() {
	defer Exclude()()
	open, _ := os.ReadDir("/proc/self/fd") // best effort
	for _, entry := range open {
		if fd, err := strconv.Atoi(entry.Name()); err == nil {
			_ = unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE) // fails unless it is a file
		}
	}
}

// Close ends the watch. Call it once.
func (*Watch) Close() { watches.Add(-1) }

// Count returns the present Count. It is faster if that equals earlier, which is a previous result
// or Unknown.
func (w *Watch) Count(earlier Count) Count {
	if w.blind {
		return Unknown
	}
	mu.Lock()
	defer mu.Unlock()
	total := func() uint32 { return charged(unix.RUSAGE_SELF) + charged(unix.RUSAGE_CHILDREN) - excluded }
	if Count(total()) == earlier { // the threads inside could only have added to it
		return earlier
	}
	// The total is exact if those threads were not charged while it was read. That soon happens,
	// because each goes on to wait for its disk or for mu.
	for before, ok := chargedInside(); ok; {
		all := total()
		var after uint32
		if after, ok = chargedInside(); ok && after == before {
			return Count(all - after)
		}
		before = after
	}
	return Unknown
}

// chargedInside returns the charges of the calls of Exclude that have not ended. The caller holds
// mu.
func chargedInside() (blocks uint32, ok bool) {
	for thread, before := range inside {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/io", thread)) // Sscan then fails
		_, field, _ := strings.Cut(string(text), "\nwrite_bytes:")
		var bytes uint64
		if _, err := fmt.Sscan(field, &bytes); err != nil {
			return 0, false
		}
		blocks += uint32(bytes/512) - before
	}
	return blocks, true
}

func charged(who int) uint32 {
	var usage unix.Rusage
	_ = unix.Getrusage(who, &usage) // fails only for invalid arguments
	return uint32(usage.Oublock)
}
