package proc

import (
	"bytes"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// unsynchronizedError is the error bound that the kernel reports for a clock that was never synchronized, was set by hand,
	// or has not heard from its time server for hours.
	unsynchronizedError = 16 * time.Second
	// askAgainAfter spares a process that opens a file for every call from asking each time.
	askAgainAfter = 10 * time.Second
)

// deniedAt is the uptime at the last negative answer. A positive one is never kept, because a step would invalidate it.
var deniedAt atomic.Int64

func synchronized() bool {
	now := uptime()
	if at := deniedAt.Load(); at != 0 && (now-time.Duration(at)).Abs() < askAgainAfter {
		return false
	}
	status, err := os.ReadFile("/proc/thread-self/status")
	if err == nil && kernelSynchronized(status, unix.Adjtimex) {
		return true
	}
	deniedAt.Store(int64(now))
	return false
}

// kernelSynchronized does not ask under a seccomp filter: some, such as systemd's @system-service, kill a process that calls
// adjtimex even to read. It ignores STA_UNSYNC, which time daemons also set to keep the kernel from writing the hardware clock.
func kernelSynchronized(procStatus []byte, adjtimex func(*unix.Timex) (int, error)) bool {
	if _, mode, found := bytes.Cut(procStatus, []byte("\nSeccomp:\t")); found && !bytes.HasPrefix(mode, []byte("0")) {
		return false
	}
	var state unix.Timex // without modes, the call changes nothing
	_, err := adjtimex(&state)
	return err == nil && time.Duration(state.Maxerror)*time.Microsecond < unsynchronizedError
}
