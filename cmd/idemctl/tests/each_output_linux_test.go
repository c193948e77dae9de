package tests

import (
	"fmt"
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

// awaitGate stalls a script until the file "gate" exists.
const awaitGate = `until [ -e gate ]; do sleep 0.02; done`

// printedLine waits for the next line of standard output.
func (c *child) printedLine(t *testing.T) string {
	t.Helper()
	line, err := c.out.ReadString('\n')
	require.NoError(t, err)
	return line
}

func TestEachPrintsAsParallelDoes(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	needs.Programs(t, "parallel")
	const list = "1\ntwo words\n3\né;$x\n"
	const mixed = `printf 'out %s\n\n50%%\rend\n' "$1"; echo "err $1" >&2; [ "$1" != 3 ] || { seq 30000; printf unterminated; exit 1; }`
	const lines = `echo "out $1"; echo "err $1" >&2; echo end`
	const firstIsLast = `[ "$1" != 1 ] || until [ -e 3.began ]; do sleep 0.02; done; : >"$1.began"; `
	const secondTry = `echo "try $1"; [ -e "$1.tried" ] || { : >"$1.tried"; exit 1; }; echo done`
	for _, c := range []struct{ flags, ours, theirs, script string }{
		{flags: "-j1", script: mixed},
		{flags: "-j1 --tag --delay 0.01", script: mixed},
		{flags: "-j1 --line-buffer --tag", script: mixed},
		{flags: "-j3 -k", script: firstIsLast + mixed},
		{flags: "-j3 --keep-order --tag", script: firstIsLast + mixed},
		{flags: "-j3 -k --lb --tag", script: firstIsLast + lines},
		{flags: "-j 200% -k", script: firstIsLast + lines},
		{flags: "-j2 -k --tag", ours: "--retries 1 --retry-delay 1ms", theirs: "--retries 2", script: secondTry},
	} {
		t.Run(c.flags+" "+c.ours, func(t *testing.T) {
			t.Parallel()
			run := func(command string) (stdout, stderr string) {
				s := newShop(t)
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list"), []byte(list), 0o600))
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, "job"), []byte(c.script), 0o600))
				p := s.startProgram("env", append([]string{"HOME=" + s.dir, "LC_ALL=C"}, strings.Fields(command+" "+c.flags+" -a list -- sh job {}")...)...)
				_, stdout = p.end(t)
				for line := range strings.Lines(p.err.String()) {
					if !strings.HasPrefix(line, "idemctl: ") {
						stderr += line
					}
				}
				return stdout, stderr
			}
			wantOut, wantErr := run("parallel --will-cite " + c.theirs)
			gotOut, gotErr := run("idemctl each -q --scope s " + c.ours)
			require.Contains(t, wantOut, "two words")
			require.Equal(t, wantOut, gotOut)
			require.Equal(t, wantErr, gotErr)
		})
	}
}

func TestEachKeepsOrderInBoundsBehindASlowItem(t *testing.T) {
	t.Parallel()
	needs.Time(t)
	const items, size = 100, 1 << 20
	s := newShop(t)
	_, args := s.eachOf(items, `[ $1 != 1 ] || `+awaitGate+fmt.Sprintf(`; echo $1; head -c %d /dev/zero; echo $1 >>log`, size), "-k", "--max-output", "0")
	c := s.start(args...)
	s.awaitItems(items - 1)
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", c.Process.Pid))
	require.NoError(t, err)
	require.Less(t, len(files), 40)
	require.Less(t, peakMemory(t, c.Process.Pid), raceMemory*64<<20)
	s.openGate()
	for i := range items {
		require.Equal(t, fmt.Sprintln(i+1), c.printedLine(t))
		_, err := c.out.Discard(size)
		require.NoError(t, err)
	}
	code, rest := c.end(t)
	require.Zero(t, code, c.err)
	require.Empty(t, rest)
}

func TestEachKeepsOrderWhenAborted(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	_, args := s.eachOf(9, `echo item$1; echo $1 >>log; case $1 in 1|4) `+awaitGate+`; esac`, "-k")
	cmd, terminal := onTerminal(t, s.dir, args...)
	s.awaitItems(4)
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	readUntil(t, terminal, "Ctrl-C again")
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	require.Regexp(t, `(?s)item1.*item2.*item3.*item4.*2 completed, 2 interrupted`, readUntil(t, terminal, ""))
	require.Error(t, cmd.Wait())
}

func TestEachKeepsOrderAroundItemsInProgressElsewhere(t *testing.T) {
	t.Parallel()
	const script = `echo $1 >>log; if [ $1 = 1 ] && mkdir first 2>/dev/null; then ` + awaitGate + `; [ ! -e fail ] || exit 1; fi; echo $1`
	for name, c := range map[string]struct {
		flags      []string
		otherFails bool
		code       int
		want       string
	}{
		"completed there": {want: "2\n3\n"},
		"replayed":        {flags: []string{"--replay-output"}, want: "1\n2\n3\n"},
		"taken over":      {otherFails: true, want: "1\n2\n3\n"},
		"given up":        {flags: []string{"--wait", "0"}, code: 75, want: "2\n3\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			if c.otherFails {
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, "fail"), nil, 0o600))
			}
			_, args := s.eachOf(1, script)
			other := s.start(args...)
			require.Eventually(t, func() bool {
				_, err := os.Stat(filepath.Join(s.dir, "first"))
				return err == nil
			}, time.Minute, 10*time.Millisecond)
			_, args = s.eachOf(3, script, append(c.flags, "-k")...)
			call := s.start(args...)
			if c.code == 0 {
				s.awaitItems(3)
				s.openGate()
			}
			code, out := call.end(t)
			require.Equal(t, c.code, code, call.err)
			require.Equal(t, c.want, out)
			s.openGate()
			other.end(t)
		})
	}
}

func TestEachLineBuffer(t *testing.T) {
	t.Parallel()
	// Item 2 prints a whole line while item 1 is in the middle of one.
	const script = `if [ $1 = 1 ]; then printf 'a\nhalf'; echo 1 >>log; ` + awaitGate + `; echo ' line'; else until [ -e log ]; do sleep 0.02; done; echo b; echo 2 >>log; fi`
	s := newShop(t)
	_, args := s.eachOf(2, script, "--line-buffer", "--tag")
	c := s.start(args...)
	require.ElementsMatch(t, []string{"1\ta\n", "2\tb\n"}, []string{c.printedLine(t), c.printedLine(t)})
	s.openGate()
	_, rest := c.end(t)
	require.Equal(t, "1\thalf line\n", rest)

	s = newShop(t)
	_, args = s.eachOf(2, script, "--line-buffer", "-k")
	c = s.start(args...)
	require.Equal(t, "a\n", c.printedLine(t))
	s.awaitItems(2)
	s.openGate()
	_, rest = c.end(t)
	require.Equal(t, "half line\nb\n", rest)

	// The last possible attempt is not held back.
	s = newShop(t)
	_, args = s.eachOf(1, `mkdir tried && echo first && exit 1; echo last; `+awaitGate, "--line-buffer", "--retries", "1", "--retry-delay", "1ms")
	c = s.start(args...)
	require.Equal(t, "last\n", c.printedLine(t))
	s.openGate()
	code, rest := c.end(t)
	require.Zero(t, code, c.err)
	require.Empty(t, rest)
}

func TestEachPrintsTheLastAttemptWhenStoppedBetweenRetries(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	_, args := s.eachOf(1, `echo out; echo $1 >>log; exit 1`, "--retries", "1", "--retry-delay", "1h")
	c := s.start(args...)
	s.awaitItems(1)
	require.NoError(t, c.Process.Signal(syscall.SIGTERM))
	_, out := c.end(t)
	require.Equal(t, "out\n", out)
}

func TestEachDelay(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	_, args := s.eachOf(3, `echo $1 >>log`, "--delay", "0.2")
	began := time.Now()
	code, _, errOut := s.run(args...)
	require.Zero(t, code, errOut)
	require.GreaterOrEqual(t, time.Since(began), 400*time.Millisecond)

	// Nothing waits for skipped items, or after the last start.
	_, args = s.eachOf(4, `echo $1 >>log`, "--delay", "1h")
	code, _, errOut = s.run(args...)
	require.Zero(t, code, errOut)

	_, args = s.eachOf(6, `echo $1 >>log`, "--delay", "1h")
	c := s.start(args...)
	s.awaitItems(5)
	require.NoError(t, c.Process.Signal(syscall.SIGTERM))
	c.end(t)
	require.Equal(t, []string{"1", "2", "3", "4", "5"}, s.lines("log"))
}

func TestEachProgressNamesRunningItems(t *testing.T) {
	t.Setenv("TERM", "xterm")
	s := newShop(t)
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list"), []byte("a\x1b[2J\nb\n"), 0o600))
	cmd, terminal := onTerminal(t, s.dir, "each", "--scope", "s", "-j", "2", "-k", "--tag", "-a", "list", "--", "sh", "-c", awaitGate+`; printf x; : "$1"`, "sh")
	shown := readUntil(t, terminal, `] 0/2; running a\x1b[2J, b`)
	s.openGate()
	shown += readUntil(t, terminal, "")
	require.NoError(t, cmd.Wait())
	require.NotContains(t, shown, "\x1b[2J")
	require.Contains(t, shown, `a\x1b[2J`+"\tx\r\n")
	require.Contains(t, shown, "b\tx\r\n")
}

func TestEachProgressKeepsClearOfOtherPrograms(t *testing.T) {
	t.Parallel()
	const each = `idemctl each --scope s -- sleep`
	for name, script := range map[string]string{
		"reader of the output": `echo 0.5 | ` + each + ` | cat`,
		"writer of the list":   `sleep 0.5 | ` + each,
		"password prompt":      `stty -echo; echo 0.5 | ` + each,
		"shell prompt":         `set -m; echo 0.5 | ` + each + ` & wait`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			person, program := openTerminal(t)
			cmd := exec.Command("sh", "-c", script)
			cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "IDEM_DB=idem.db", "TERM=xterm")
			cmd.Stdin, cmd.Stdout, cmd.Stderr = program, program, program
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
			require.NoError(t, cmd.Start())
			require.NoError(t, program.Close())
			shown := readUntil(t, person, "")
			require.NoError(t, cmd.Wait())
			require.Regexp(t, `idemctl: \d item`, shown)
			require.NotContains(t, shown, "\x1b[K")
		})
	}
}

func TestEachReplaysLargeOutput(t *testing.T) {
	t.Parallel()
	const script = `echo err $1 >&2; seq $1 100000`
	s := newShop(t)
	_, args := s.eachOf(2, script)
	code, _, errOut := s.run(args...)
	require.Zero(t, code, errOut)
	_, args = s.eachOf(3, script, "--replay-output", "-k", "--tag")
	code, out, errOut := s.run(args...)
	require.Zero(t, code, errOut)
	var want strings.Builder
	for item := 1; item <= 3; item++ {
		for n := item; n <= 100000; n++ {
			want.WriteString(strconv.Itoa(item) + "\t" + strconv.Itoa(n) + "\n")
		}
	}
	require.True(t, want.String() == out, "the output differs")
	require.Contains(t, errOut, "1\terr 1\n2\terr 2\n3\terr 3\n")
	require.Contains(t, errOut, "1 completed, 2 skipped")
}
