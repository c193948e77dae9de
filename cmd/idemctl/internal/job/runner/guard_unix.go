//go:build unix

package runner

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
)

// guardScript answers each line of its input with the number of the last ending signal that it got. The input ends when we close it
// or die. It then kills the commands on the last complete line of descriptor 3, each given as GROUP:MARK: their process groups, and
// on Linux the processes with their marks. That is repeated, because a process may fork between the search and the signal.
const guardScript = `trap '' PIPE
for s in 1 2 3 15; do trap "heard=$s woken=1" $s; done
while woken=; do
	if read -r _; then echo $heard; elif [ -z "$woken" ]; then break; fi
done
trap '' 1 2 3 15
while read -r line <&3; do last=$line; done
for job in $last; do
	[ "${job%:*}" = 0 ] || kill -s KILL -- "-${job%:*}"
	marks="$marks -e ${job#*:}"
done
[ "$marks" ] && read -r self _ </proc/self/stat && [ "$self" = $$ ] || exit
for _ in 1 2 3 4 5 6 7 8; do
	found=$(grep -lsF $marks /proc/[0-9]*/environ)
	[ "$found" ] || exit
	for file in $found; do
		pid=${file#/proc/}
		kill -s KILL -- "-${pid%/*}" "${pid%/*}"
	done
done`

// guard is a child process with two jobs. It outlives us by the moment it takes to kill the running commands. And it is a sentinel: it
// has a separate process group, so it gets only the signals that are sent to our whole process tree, which reach the commands too.
//
// The list of commands waits in a pipe that the guard reads only at the end.
type guard struct {
	cmd       *exec.Cmd
	wait      func() error
	list, add *os.File // the two ends of the pipe

	mu     sync.Mutex
	jobs   []string
	queued int // bytes in the pipe

	asking    sync.Mutex
	asked     atomic.Uint64
	questions io.WriteCloser
	answers   *bufio.Reader
	heard     syscall.Signal
}

// startGuard is called before a command is started, which may have children before we
// get to run again. A guard that cannot be had is done without: it is nil then.
func startGuard(detach bool) *guard {
	list, add, err := os.Pipe()
	if err != nil {
		return nil
	}
	enlargePipe(add)
	cmd := exec.Command("/bin/sh", "-c", guardScript, "idemctl-guard")
	cmd.Dir, cmd.Env, cmd.ExtraFiles = "/", []string{}, []*os.File{list}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: !detach, Setsid: detach}
	questions, inErr := cmd.StdinPipe()
	answers, outErr := cmd.StdoutPipe()
	if inErr != nil || outErr != nil || cmd.Start() != nil {
		_, _ = list.Close(), add.Close()
		return nil
	}
	return &guard{cmd: cmd, wait: sync.OnceValue(cmd.Wait), list: list, add: add, questions: questions, answers: bufio.NewReader(answers)}
}

// pid returns 0 without a guard.
func (g *guard) pid() int {
	if g == nil {
		return 0
	}
	return g.cmd.Process.Pid
}

// protect adds a command to the list, or changes its group. That is 0 if the command shares ours, or has not started.
func (g *guard) protect(group int, mark string) { g.replace(mark, strconv.Itoa(group)+":"+mark) }

// release removes a command from the list.
func (g *guard) release(mark string) { g.replace(mark) }

// replace puts the entries in place of the one with that mark.
func (g *guard) replace(mark string, entries ...string) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.jobs = append(slices.DeleteFunc(g.jobs, func(job string) bool { return strings.HasSuffix(job, mark) }), entries...)
	line := []byte(strings.Join(g.jobs, " ") + "\n")

	// The new line goes in before the old one comes out: we may die in between.
	written := 0
	if conn, err := g.add.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { written, _ = syscall.Write(int(fd), line) }) // never blocks
	}
	stale := g.queued
	if g.queued = written; written < len(line) { // thousands of commands overflow the pipe
		stale, g.queued = stale+max(0, written), 0
	}
	_, _ = io.ReadFull(g.list, make([]byte, stale))
}

// treeSignal returns an ending signal that was sent to the guard before the call, or nil. Concurrent calls share a question.
func (g *guard) treeSignal() os.Signal {
	if g == nil {
		return nil
	}
	before := g.asked.Load()
	g.asking.Lock()
	defer g.asking.Unlock()
	if g.heard == 0 && g.asked.CompareAndSwap(before, before+1) {
		g.heard = g.ask()
	}
	if g.heard == 0 {
		return nil
	}
	return g.heard
}

func (g *guard) ask() syscall.Signal {
	_, _ = g.questions.Write([]byte{'\n'}) // reading fails too
	if answer, err := g.answers.ReadString('\n'); err == nil {
		n, _ := strconv.Atoi(strings.TrimSpace(answer)) // empty for none
		return syscall.Signal(n)
	}
	_ = g.wait() // a signal may have come before its traps were set
	if sig, ok := killedBy(g.cmd.ProcessState); ok && sig != syscall.SIGKILL {
		return sig
	}
	return 0
}

// relieve ends the guard.
func (g *guard) relieve() {
	if g != nil {
		_, _, _ = g.add.Close(), g.list.Close(), g.questions.Close()
		_ = g.wait()
	}
}
