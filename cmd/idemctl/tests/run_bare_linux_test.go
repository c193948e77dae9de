package tests

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// session is a shell script that calls idemctl.
type session struct {
	*shop
	terminal bool
	cmd      *exec.Cmd
	screen   *os.File
}

func withAndWithoutTerminal(t *testing.T, name string, test func(*testing.T, *session)) {
	t.Helper()
	for mode, terminal := range map[string]bool{"terminal": true, "no terminal": false} {
		t.Run(name+"/"+mode, func(t *testing.T) {
			t.Parallel()
			test(t, &session{shop: newShop(t), terminal: terminal})
		})
	}
}

// begin starts the script, in which $run runs a command under one key.
func (s *session) begin(script string) {
	s.cmd = exec.Command("sh", "-c", script)
	s.cmd.Dir = s.dir
	s.cmd.Env = append(os.Environ(), "IDEM_DB=idem.db", "run=idemctl run -q --key k", "GORACE=atexit_sleep_ms=0")
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: s.terminal}
	var its *os.File
	if s.terminal {
		s.screen, its = openTerminal(s.t)
		s.cmd.Stdin = its
	} else {
		var err error
		s.screen, its, err = os.Pipe()
		require.NoError(s.t, err)
	}
	s.cmd.Stdout, s.cmd.Stderr = its, its
	require.NoError(s.t, s.cmd.Start())
	require.NoError(s.t, its.Close())
}

// finish returns the words that the script has printed.
func (s *session) finish() string {
	out, _ := io.ReadAll(s.screen) // a terminal ends with EIO
	_, _ = s.cmd.Wait(), s.screen.Close()
	return strings.Join(strings.Fields(string(out)), " ")
}

func TestRunLikeTheBareCommand(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	twice := func(call string) string { return "for i in 1 2; do " + call + "; echo $?; done" }
	job := func(flags, end string) string {
		return twice("$run "+flags+" -- sh -c 'echo ran >>log; "+end+"' 2>err") + "; cat log 2>err"
	}
	const stopped = `trap "exit 0" TERM; kill $PPID; while :; do sleep 0.05; done`
	for _, tt := range []struct{ name, script, want string }{
		{"stopped", job("", stopped), "143 76 ran"},
		{"graceful", job("--graceful", stopped), "0 0 ran"},
		{"graceful but killed", job("--graceful --retry-codes 137", "kill -9 $$"), "137 76 ran"},
		{"killed worker", job("", "exit 137"), "137 76 ran"},
		{"terminated worker", job("--on-failure replay", "exit 143"), "143 76 ran"},
		{"done codes", job("--done-codes 1,20-24", "exit 24"), "24 24 ran"},
		{"retry codes", job("--retry-codes 137 --on-failure replay", "exit 137"), "137 137 ran ran"},
		{"unknown codes", job("--unknown-codes 28", "exit 28"), "28 76 ran"},
		{"ambiguous codes", job("--unknown-codes 28 --retry-codes 1-255", ":"), "2 2"},
		{"invalid codes", job("--done-codes 256", ":"), "2 2"},
		{"no #!", `echo 'echo "$1"' >job; chmod +x job; $run -- ./job word`, "word"},
		{"foreign binary", `printf 'x\0\necho ran' >job; chmod +x job; $run -- ./job 2>err; echo $?`, "126"},
		{"order", twice(`$run -- sh -c 'for i in $(seq 99); do echo a; echo b >&2; done' 2>&1`), strings.Repeat(strings.Repeat("a b ", 99)+"0 ", 2)},
		{"discarded streams stay apart", `j() { $run -- sh -c 'echo a; echo b >&2'; }; j >/dev/null 2>&1; j 2>err`, "a"},
		{"input on stdin", twice("seq 0 $i | $run --input /dev/stdin -- cat 2>err"), "0 1 0 125"},
		{"input on a descriptor", "seq 2 | $run --input /dev/fd/5 -- cat /dev/fd/5 5<&0 </dev/null", "1 2"},
		{"input on a named pipe", "mkfifo p; $run --input p -- cat ./p 2>err; echo $?", "2"},
		{"upstream pipe", twice("{ seq 99999; echo $? >>log; } | $run -- wc -l") + "; cat log", "99999 0 99999 0 0 0"},
		{"late upstream pipe", twice("{ until [ -e on ]; do sleep 0.05; done; seq 99999; echo $? >>log; } | $run -- sh -c ': >on; wc -l'") + "; cat log", "99999 0 99999 0 0 0"},
		{"unread pipe", twice("seq $i | while read n; do $run$n -- echo item$n; done"), "item1 0 item1 item2 0"},
		{"pipe closed during the run", `j() { $run -- sh -c ': >on; : <off'; }; mkfifo on off; { : <on; exec >&-; : >off; } | j; seq 2 | { j; cat; }`, "1 2"},
		{"endless pipe", twice("yes 2>err | $run -- head -n 1"), "y 0 y 0"},
		{"POSIX TZ", "TZ=JST-9 $run --once-per day -- sh -c 'echo ${IDEM_KEY##*@}'", "+09:00"},
	} {
		withAndWithoutTerminal(t, tt.name, func(t *testing.T, s *session) {
			s.begin(tt.script)
			require.Equal(t, strings.TrimSpace(tt.want), s.finish())
		})
	}
}

// A shell leaves its loop after Ctrl-C only if the command died of SIGINT.
func TestRunDiesOfCtrlC(t *testing.T) {
	t.Parallel()
	for name, trap := range map[string]string{"default": "", "trap": `trap "exit 0" INT;`} {
		withAndWithoutTerminal(t, name, func(t *testing.T, s *session) {
			call := "$run -- sh -c '" + trap + "echo begin; while :; do sleep 0.05; done'"
			s.begin("exec " + call)
			readUntil(t, s.screen, "begin")
			if s.terminal {
				_, err := s.screen.WriteString("\x03")
				require.NoError(t, err)
			} else {
				require.NoError(t, s.cmd.Process.Signal(os.Interrupt))
			}
			s.finish()
			require.Equal(t, "signal: interrupt", s.cmd.ProcessState.String())
			s.begin(call + " 2>err; echo $?")
			require.Equal(t, "76", s.finish())
		})
	}
}

func TestRunTimeoutLeavesNothing(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	withAndWithoutTerminal(t, "workers", func(t *testing.T, s *session) {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "worker"), []byte("trap '' TERM HUP; echo $$ >>pids; exec sleep 300"), 0o600))
		const workers = `sh worker & (setsid sh worker &); env -i setsid sh worker & wait`
		// A timeout that expires before the workers have started proves nothing.
		for timeout := 2 * time.Second; len(s.lines("pids")) < 3; timeout *= 4 {
			require.Less(t, timeout, time.Minute, "the workers do not start")
			s.begin(": >pids; $run --on-interrupted rerun --timeout " + timeout.String() + " -- sh -c '" + workers + "' 2>err </dev/null; echo $?")
			require.Equal(t, "124", s.finish())
		}
		for _, text := range s.lines("pids") {
			pid, err := strconv.Atoi(text)
			require.NoError(t, err)
			require.Eventually(t, func() bool { return gone(pid) }, time.Minute, 10*time.Millisecond)
		}
	})
}
