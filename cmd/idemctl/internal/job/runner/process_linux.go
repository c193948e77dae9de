package runner

import (
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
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

// processTable lists the processes that we can see.
func processTable(mark string) (table []relative) {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil // /proc is missing or shows another pid namespace, so only the process group is reached
	}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + entry.Name() + "/stat")
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) < 20 { // it has ended
			continue
		}
		env, _ := os.ReadFile("/proc/" + entry.Name() + "/environ")
		r := relative{identity: identity{pid, fields[19]}, marked: bytes.Contains(env, []byte(mark)), zombie: fields[0] == "Z"}
		r.parent, _ = strconv.Atoi(fields[1])
		r.group, _ = strconv.Atoi(fields[2])
		table = append(table, r)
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
