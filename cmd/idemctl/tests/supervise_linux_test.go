package tests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// The scripts of the supervised jobs. Each writes its pid to a file once it is ready for a signal.
const (
	// supervisedWait also ends with the test's directory.
	supervisedWait = `until [ -e gate ] || [ ! -e list ]; do sleep 0.02; done`
	// gatedJob has a trap that claims success half way through.
	gatedJob = `trap 'exit 0' TERM HUP; echo row1; echo $$ >>job; ` + supervisedWait + `; echo done >>ledger`
	// payingWorker is the file "pay".
	payingWorker = `echo $$ >>worker; ` + supervisedWait + `; echo paid >>ledger`
	// fleeingWorkers leaves the job's process group in two ways, and starts one worker without the job's environment.
	fleeingWorkers = `echo $$ >>job; exec >/dev/null 2>&1; (setsid sh pay &); timeout 600 env -i sh pay & wait $!`
)

// supervised is the key s/a, run by one of the two commands.
type supervised struct {
	*shop
	each bool
}

// args returns the arguments of idemctl that run a script.
func (s *supervised) args(script string, flags ...string) []string {
	call := []string{"run", "--scope", "s", "--key", "a"}
	if s.each {
		call = []string{"each", "--scope", "s", "--file", "list"}
	}
	return slices.Concat(call, []string{"--lock-timeout", "1m"}, flags, []string{"--", "sh", "-c", script, "sh"})
}

func (s *supervised) eventually(done func() bool) {
	s.t.Helper()
	require.Eventually(s.t, done, time.Minute, 5*time.Millisecond)
}

// pids waits for n pids in a file.
func (s *supervised) pids(name string, n int) []int {
	s.t.Helper()
	s.eventually(func() bool { return len(s.lines(name)) >= n })
	return numbers(s.lines(name))
}

func (s *supervised) awaitGone(pids ...int) {
	s.t.Helper()
	for _, pid := range pids {
		s.eventually(func() bool { return gone(pid) })
	}
}

// suspend stops a process with a signal.
func (s *supervised) suspend(pid int, sig syscall.Signal) {
	s.t.Helper()
	require.NoError(s.t, syscall.Kill(pid, sig))
	s.eventually(func() bool {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return strings.Contains(string(stat), ") T ")
	})
}

// exits waits for a call, and checks its exit code.
func (s *supervised) exits(c *child, ofRun, ofEach int) {
	s.t.Helper()
	code, _ := c.end(s.t)
	require.Equal(s.t, map[bool]int{false: ofRun, true: ofEach}[s.each], code, "%s", c.err)
}

// succeeds runs idemctl and returns its output.
func (s *supervised) succeeds(args ...string) string {
	s.t.Helper()
	code, out, errOut := s.run(args...)
	require.Zero(s.t, code, errOut)
	return out
}

// isLeft checks the state of the key.
func (s *supervised) isLeft(state string) {
	s.t.Helper()
	require.Equal(s.t, "s/a\n", s.succeeds("ls", "s/", "--state", state, "-o", "name"), "the key is not %s", state)
}

func numbers(words []string) (list []int) {
	for _, word := range words {
		n, _ := strconv.Atoi(word)
		list = append(list, n)
	}
	return list
}

func childrenOf(pid int) (children []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, name := range lists {
		list, _ := os.ReadFile(name) // the thread may have ended
		children = append(children, numbers(strings.Fields(string(list)))...)
	}
	return children
}

// guardOf returns the child of idemctl that is not its job.
func (s *supervised) guardOf(c *child, job int) int {
	s.t.Helper()
	others := slices.DeleteFunc(childrenOf(c.Process.Pid), func(pid int) bool { return pid == job })
	require.Len(s.t, others, 1)
	return others[0]
}

func sendSignal(sig syscall.Signal, pids ...int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig) // an earlier signal may have ended it
	}
}

// TestSupervision starts and stops run and each as their callers do, and expects the same outcome for the key.
func TestSupervision(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*supervised){
		"systemd stops idemctl first":   stopParentFirst,
		"systemd stops idemctl last":    stopParentLast,
		"systemd stops a graceful job":  stopGracefulJob,
		"a stopped job leaves a worker": stopOrphan,
		"a signal to idemctl alone":     signalAlone,
		"cron":                          bareEnvironment,
		"closed terminal":               closeTerminal,
		"Ctrl-Z":                        suspendAndResume,
		"first process of a container":  firstProcess,
		"OOM kills the job":             killJob,
		"OOM kills a worker":            killWorker,
		"OOM kills idemctl":             killSupervisor,
		"OOM kills the guard":           killGuard,
		"a survivor blocks its key":     survivorBlocksKey,
		"a finished job keeps a daemon": daemonOutlivesJob,
		"interrupted output is kept":    interruptedOutput,
		"a failure is replayed":         failureReplayed,
	} {
		for command, each := range map[string]bool{"run": false, "each": true} {
			t.Run(name+"/"+command, func(t *testing.T) {
				t.Parallel()
				needs.Programs(t, "setsid", "timeout", "grep")
				s := &supervised{shop: newShop(t), each: each}
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list"), []byte("a\n"), 0o600))
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, "pay"), []byte(payingWorker), 0o600))
				test(s)
			})
		}
	}
}

func stopParentFirst(s *supervised) {
	c := s.start(s.args(gatedJob)...)
	job := s.pids("job", 1)[0]
	sendSignal(syscall.SIGTERM, c.Process.Pid, s.guardOf(c, job), job)
	s.exits(c, 143, 143)
	s.isLeft("interrupted")
	require.Equal(s.t, "row1\n", s.succeeds("get", "s/a", "--run-output"))
	s.exits(s.start(s.args(gatedJob)...), 76, 76)
}

// The job exits first, and idemctl sees that before any signal reaches it.
func stopParentLast(s *supervised) {
	c := s.start(s.args(gatedJob)...)
	job := s.pids("job", 1)[0]
	s.suspend(c.Process.Pid, syscall.SIGSTOP)
	guard := s.guardOf(c, job)
	sendSignal(syscall.SIGTERM, job)
	s.awaitGone(job)
	sendSignal(syscall.SIGTERM, guard)
	sendSignal(syscall.SIGCONT, c.Process.Pid)
	s.exits(c, 143, 143)
	s.isLeft("interrupted")
}

func stopGracefulJob(s *supervised) {
	c := s.start(s.args(gatedJob, "--graceful")...)
	job := s.pids("job", 1)[0]
	sendSignal(syscall.SIGTERM, s.guardOf(c, job), job)
	s.exits(c, 0, 143)
	s.isLeft("completed")
}

func stopOrphan(s *supervised) {
	c := s.start(s.args(fleeingWorkers)...)
	workers := s.pids("worker", 2)
	sendSignal(syscall.SIGTERM, s.pids("job", 1)...)
	s.exits(c, 143, 76)
	s.awaitGone(workers...)
	s.isLeft("interrupted")
}

// This is the one intended difference: run forwards the signal, and each lets its items finish.
func signalAlone(s *supervised) {
	c := s.start(s.args(gatedJob)...)
	s.pids("job", 1)
	sendSignal(syscall.SIGTERM, c.Process.Pid)
	s.endsAfterSignal(c)
}

func (s *supervised) endsAfterSignal(c *child) {
	s.t.Helper()
	if !s.each {
		s.exits(c, 143, 143)
		s.isLeft("interrupted")
		return
	}
	s.openGate()
	s.exits(c, 143, 143)
	s.isLeft("completed")
	require.Equal(s.t, []string{"done"}, s.lines("ledger"))
}

func bareEnvironment(s *supervised) {
	program, err := exec.LookPath("idemctl")
	require.NoError(s.t, err)
	cron := slices.Concat([]string{"-i", "HOME=" + s.dir, "PATH=/usr/bin:/bin", program}, s.args(`echo $IDEM_KEY >>ledger`))
	for range 2 {
		s.exits(s.startProgram("env", cron...), 0, 0)
	}
	require.Equal(s.t, []string{"s/a"}, s.lines("ledger"))
}

// A shell passes its SIGHUP on, and the kernel sends another when the shell has exited.
func closeTerminal(s *supervised) {
	cmd, terminal := onTerminal(s.t, s.dir, s.args(gatedJob)...)
	s.pids("job", 1)
	require.NoError(s.t, terminal.Close())
	state := "interrupted"
	if s.each {
		for range 3 {
			time.Sleep(60 * time.Millisecond) // longer than the echo of one signal
			sendSignal(syscall.SIGHUP, cmd.Process.Pid)
		}
		state = "completed"
		s.openGate()
	}
	require.EqualError(s.t, cmd.Wait(), "exit status 129")
	s.isLeft(state)
}

func suspendAndResume(s *supervised) {
	cmd := exec.CommandContext(s.t.Context(), "env", append([]string{"--default-signal=TSTP", "idemctl"}, s.args(gatedJob)...)...)
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), "IDEM_DB=idem.db")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // as a shell's job
	require.NoError(s.t, cmd.Start())
	job := s.pids("job", 1)[0]
	s.suspend(cmd.Process.Pid, syscall.SIGTSTP)
	s.isLeft("processing")
	s.openGate()
	s.awaitGone(job)
	sendSignal(syscall.SIGCONT, cmd.Process.Pid)
	require.NoError(s.t, cmd.Wait())
	s.isLeft("completed")
}

// The first process inherits every orphan, and the kernel drops the signals for which it has no handler.
func firstProcess(s *supervised) {
	needs.Programs(s.t, "unshare")
	container := []string{"--pid", "--fork", "--mount-proc", "--kill-child"}
	if os.Geteuid() != 0 {
		container = append(container, "--map-root-user")
	}
	if out, err := exec.Command("unshare", append(container, "true")...).CombinedOutput(); err != nil {
		needs.Missing(s.t, "this test needs a pid namespace: %v: %s", err, out)
	}
	const awaitReaping = `orphan=$(sleep 0.1 >/dev/null & echo $!); while [ -e /proc/$orphan ]; do sleep 0.05; done; `
	c := s.startProgram("unshare", slices.Concat(container, []string{"idemctl"}, s.args(awaitReaping+gatedJob))...)
	s.pids("job", 1)
	sendSignal(syscall.SIGTERM, childrenOf(c.Process.Pid)...)
	s.endsAfterSignal(c)
}

func killJob(s *supervised) {
	c := s.start(s.args(fleeingWorkers)...)
	workers := s.pids("worker", 2)
	sendSignal(syscall.SIGKILL, s.pids("job", 1)...)
	s.exits(c, 137, 76)
	s.awaitGone(workers...)
	s.isLeft("interrupted")
}

func killWorker(s *supervised) {
	c := s.start(s.args(`(setsid sh pay >/dev/null 2>&1 &); sh -c 'echo $$ >job; ` + supervisedWait + `'; exit $?`)...)
	workers := s.pids("worker", 1)
	sendSignal(syscall.SIGKILL, s.pids("job", 1)...)
	s.exits(c, 137, 76)
	s.awaitGone(workers...)
	s.isLeft("interrupted")
}

// The workers die with and without a terminal, where the job of run has no process group.
func killSupervisor(s *supervised) {
	for round, start := range []func(args []string) *exec.Cmd{
		func(args []string) *exec.Cmd { return s.start(args...).Cmd },
		func(args []string) *exec.Cmd { cmd, _ := onTerminal(s.t, s.dir, args...); return cmd },
	} {
		cmd := start(s.args(fleeingWorkers))
		workers := s.pids("worker", 2*(round+1))
		require.NoError(s.t, cmd.Process.Kill())
		require.Error(s.t, cmd.Wait())
		s.awaitGone(workers...)
		s.isLeft("interrupted")
		s.succeeds("resolve", "s/a", "--retry", "--reason", "nothing was paid")
	}
	require.Empty(s.t, s.lines("ledger"))
}

func killGuard(s *supervised) {
	c := s.start(s.args(gatedJob)...)
	sendSignal(syscall.SIGKILL, s.guardOf(c, s.pids("job", 1)[0]))
	s.openGate()
	s.exits(c, 0, 0)
	s.isLeft("completed")
}

func survivorBlocksKey(s *supervised) {
	needs.Time(s.t)
	const job = `echo $$ >>job; setsid sh pay >/dev/null 2>&1 & wait`
	c := s.start(s.args(job)...)
	worker := s.pids("worker", 1)[0]
	sendSignal(syscall.SIGKILL, s.guardOf(c, s.pids("job", 1)[0]), c.Process.Pid)
	c.end(s.t)
	for _, tt := range []struct {
		code int
		args []string
	}{
		{76, s.args(job)},
		{76, s.args(job, "--on-interrupted", "rerun")},
		{1, []string{"resolve", "s/a", "--retry", "--reason", "nothing was paid"}},
		{5, []string{"resolve", "--prefix", "s/", "--retry", "--reason", "nothing was paid", "--yes"}},
	} {
		code, _, errOut := s.run(tt.args...)
		require.Equal(s.t, tt.code, code, "%s: %s", tt.args, errOut)
		require.Contains(s.t, errOut, fmt.Sprintf(" %d (sh)", worker))
	}
	sendSignal(syscall.SIGKILL, -worker)
	s.awaitGone(worker)
	s.openGate()
	s.succeeds(s.args(job, "--on-interrupted", "rerun")...)
	require.Equal(s.t, []string{"paid"}, s.lines("ledger"))
}

// Neither the guard nor a later call minds what a job that ended by itself has left behind.
func daemonOutlivesJob(s *supervised) {
	const job = `setsid sh pay >/dev/null 2>&1 & [ -e failed ] || { : >failed; exit 3; }`
	s.exits(s.start(s.args(job)...), 3, 1)
	s.exits(s.start(s.args(job)...), 0, 0)
	workers := s.pids("worker", 2)
	s.openGate()
	s.awaitGone(workers...)
	require.Equal(s.t, []string{"paid", "paid"}, s.lines("ledger"))
}

func interruptedOutput(s *supervised) {
	const job = `[ -e gate ] || { seq 100000; kill -KILL $$; }`
	code, printed, _ := s.run(s.args(job)...)
	require.NotZero(s.t, code)
	require.True(s.t, strings.HasSuffix(printed, "\n100000\n"))
	require.True(s.t, printed == s.succeeds("get", "s/a", "--run-output"), "the stored output differs")
	s.openGate()
	s.succeeds(s.args(job, "--on-interrupted", "rerun")...)
	require.Empty(s.t, s.succeeds("ls", "run.chunk/·", "--kind", "run.chunk", "-o", "name"), "the replaced output is left")
}

// With --retries, only the last attempt is recorded as failed.
func failureReplayed(s *supervised) {
	flags, attempts := []string{"--on-failure", "replay", "--retry-codes", "75"}, 1
	if s.each {
		flags, attempts = append(flags, "--retries", "2", "--retry-delay", "1ms"), 3
	}
	args := s.args(`echo ran >>ledger; [ -e gate ] || exit 75; exit 3`, flags...)
	s.exits(s.start(args...), 75, 1)
	s.isLeft("retryable")
	s.openGate()
	for range 2 {
		s.exits(s.start(args...), 3, 1)
		s.isLeft("failed")
		require.Len(s.t, s.lines("ledger"), 2*attempts)
	}
}

// The second signal stops an item, and its large output is still stored.
func TestEachKeepsOutputOfStoppedItem(t *testing.T) {
	t.Parallel()
	s := &supervised{shop: newShop(t), each: true}
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list"), []byte("a\n"), 0o600))
	cmd, terminal := onTerminal(t, s.dir, s.args(`yes | head -n 40000; `+gatedJob)...)
	s.pids("job", 1)
	sendSignal(syscall.SIGTERM, cmd.Process.Pid)
	readUntil(t, terminal, "Ctrl-C again")
	sendSignal(syscall.SIGTERM, cmd.Process.Pid)
	readUntil(t, terminal, "")
	require.EqualError(t, cmd.Wait(), "exit status 143")
	s.isLeft("interrupted")
	require.Contains(t, s.succeeds("get", "s/a", "--run-output"), "y\nrow1\n")
}
