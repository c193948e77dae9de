package stall

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/testkit/needs"
)

const syncTime = 50 * time.Millisecond

// disk replaces every sync of this process with a pause. See seccomp_unotify(2).
type disk struct {
	listener int
	resumed  atomic.Pointer[<-chan struct{}] // of the latest Stall
}

// notification is the kernel's struct seccomp_notif.
type notification struct {
	id uint64
	_  [72]byte
}

// response is the kernel's struct seccomp_notif_resp. Its zero fields make the system call succeed.
type response struct {
	id uint64
	_  [16]byte
}

// startDisk serves syncs until the benchmark ends. A filter cannot be removed, so syncs then fail until the next startDisk.
func startDisk(b *testing.B) medium {
	listener, err := interceptSyncs()
	if err != nil {
		needs.Missing(b, "delaying syncs requires seccomp and Linux 5.19: %v", err)
	}
	d := &disk{listener: listener}
	ctx, stop := context.WithCancel(context.Background()) // b.Context ends before the stores close
	var serving sync.WaitGroup
	serving.Go(func() {
		assert.NoError(b, d.serve(ctx))
		assert.NoError(b, unix.Close(listener))
	})
	b.Cleanup(func() {
		stop()
		serving.Wait()
	})
	return d
}

// interceptSyncs makes fsync and fdatasync, on all threads, wait for a response on the returned descriptor.
func interceptSyncs() (listener int, err error) {
	runtime.LockOSThread() // both system calls must come from one thread
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 1},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	const (
		allThreads      = unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
		uninterruptible = unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
		flags           = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | allThreads | uninterruptible
	)
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return int(fd), nil
}

// Stall implements medium.
func (d *disk) Stall(resumed <-chan struct{}) { d.resumed.Store(&resumed) }

// serve answers syncs concurrently, so that one store does not delay another.
func (d *disk) serve(ctx context.Context) error {
	var answering sync.WaitGroup
	defer answering.Wait()
	for ctx.Err() == nil {
		id, err := d.receive()
		switch {
		case err == nil:
			answering.Go(func() { d.answer(id) })
		case errors.Is(err, unix.ETIMEDOUT), errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.ENOENT): // a signal interrupted the sync, which restarts
		default:
			return err
		}
	}
	return nil
}

// receive waits briefly for the next sync.
func (d *disk) receive() (id uint64, err error) {
	const timeoutMillis = 100
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(d.listener), Events: unix.POLLIN}}, timeoutMillis)
	if err != nil {
		return 0, err
	}
	if ready == 0 {
		return 0, unix.ETIMEDOUT
	}
	var n notification
	err = d.ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n))
	return n.id, err
}

func (d *disk) answer(id uint64) {
	time.Sleep(syncTime)
	if resumed := d.resumed.Load(); resumed != nil {
		<-*resumed
	}
	// Any other error means that the sync is no longer waiting.
	var err error = unix.EINTR
	for errors.Is(err, unix.EINTR) {
		err = d.ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response{id: id}))
	}
}

func (d *disk) ioctl(request uintptr, argument unsafe.Pointer) error {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(d.listener), request, uintptr(argument))
	if errno != 0 {
		return errno
	}
	return nil
}
