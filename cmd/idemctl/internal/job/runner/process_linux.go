package runner

import (
	"errors"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/platform/proc"
)

// dieWithParent ties the command to the thread that starts it. Go ends a thread only when
// a goroutine exits while locked to it, which none in idemctl does.
func dieWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }

// awaitEnd waits until the command has ended without collecting it. It returns
// false if it could not.
func (p *process) awaitEnd() bool {
	for {
		err := unix.Waitid(unix.P_PID, p.cmd.Process.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return err == nil
		}
	}
}

// hasEnded is awaitEnd without waiting.
func (p *process) hasEnded() bool {
	var info unix.Siginfo
	return unix.Waitid(unix.P_PID, p.cmd.Process.Pid, &info, unix.WEXITED|unix.WNOWAIT|unix.WNOHANG, nil) == nil && info.Signo != 0
}

// processTable lists the processes that we can see. Without any, only the process group is reached.
func processTable(mark string) (table []relative) {
	for _, p := range proc.Processes(mark) {
		id := identity{p.PID, strconv.FormatUint(p.Start, 10)}
		table = append(table, relative{identity: id, parent: p.Parent, group: p.Group, marked: p.Marked, zombie: p.Zombie})
	}
	return table
}

// enlargePipe makes room for two lists of the guard with 4096 commands each, if the system allows it.
func enlargePipe(pipe *os.File) {
	if conn, err := pipe.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, 512<<10) })
	}
}

func queuedBytes(fd int) int {
	n, _ := unix.IoctlGetUint32(fd, unix.TIOCINQ)
	return int(n)
}

// watchReads returns a function that reports, once, whether any process has read from a
// pipe since. If that cannot be observed, it reports true.
func watchReads(fd int) func() bool {
	events, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return func() bool { return true }
	}
	_, err = unix.InotifyAddWatch(events, "/proc/self/fd/"+strconv.Itoa(fd), unix.IN_ACCESS|unix.IN_ONESHOT)
	return func() bool {
		defer func() { _ = unix.Close(events) }()
		return err != nil || queuedBytes(events) > 0
	}
}
