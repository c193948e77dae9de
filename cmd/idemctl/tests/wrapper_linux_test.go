package tests

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// wrappers are the forms of the program "wrap KEY COMMAND...". $FLAGS holds further flags of idemctl.
var wrappers = map[string]string{
	"bare": `shift; exec "$@"`,
	"run":  `key=$1; shift; exec idemctl run -q --key "$key" $FLAGS -- "$@"`,
	"each": `key=$1; shift; echo item | idemctl each -q --scope "$key" --replay-output -I {} -- "$@"`,
}

// wrapped is a directory in which scripts call one form of wrap.
type wrapped struct {
	*shop
	shell string
}

// scriptResult is what a script printed, and what all scripts so far have appended to the file "effects".
type scriptResult struct {
	code           int
	stdout, stderr string
	effects        []string
}

func newWrapped(t *testing.T, shell, wrapper string) wrapped {
	needs.Programs(t, shell)
	w := wrapped{newShop(t), shell}
	// A file that this process wrote could still be open in a child of a parallel test, and thus not be executable.
	require.Zero(t, w.script("cat >wrap <<'END'\n#!/bin/sh\n"+wrappers[wrapper]+"\nEND\nchmod +x wrap").code)
	return w
}

func (w wrapped) script(text string) scriptResult {
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, w.shell, "-c", text)
	cmd.Dir, cmd.Stdout, cmd.Stderr = w.dir, &stdout, &stderr
	cmd.Env = append(os.Environ(), "IDEM_DB="+filepath.Join(w.dir, "idem.db"), "PATH="+os.Getenv("PATH")+":"+w.dir, "GORACE=atexit_sleep_ms=0")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	require.NoError(w.t, cmd.Start())
	_ = cmd.Wait() // the result has the exit code
	require.NoError(w.t, ctx.Err(), "the script hangs: %s", &stderr)
	return scriptResult{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String(), w.lines("effects")}
}

// situation is a script that must give one result: bare, wrapped, and as a replay.
type situation struct {
	script   string
	want     string // the output
	before   string // an earlier call of the wrapped script
	shells   string // bash if empty
	programs []string
	each     bool // it needs no standard input, so it applies to each too
}

// loop defines a function that starts item 1 in the background, and counts the other lines. On the first night, the job runs until
// the loop has read its whole list. Afterwards, the loop waits for the job before it reads on, as if all of its slots were taken.
const loop = `loop() {
	exec 3<&0
	read -r x
	wrap "k$x" sh -c ': >started; until [ -e read ]; do sleep 0.02; done; echo 1 >>effects' <&3 &
	if [ "$1" = first ]; then until [ -e started ]; do sleep 0.02; done; else : >read; wait $!; fi
	n=0
	while read -r x; do n=$((n + 1)); done
	: >read
	wait
	wrap "last$n" sh -c '[ $0 = 2 ] || echo $0 | tee -a effects' $n
}
`

func loopOver(list, want string) situation {
	return situation{before: loop + "seq 3 | loop first", script: loop + list + " | loop", want: want, shells: "bash dash zsh"}
}

const (
	countLines = `sh -c 'wc -l | tee -a effects'`
	// busyShell reads something else while its command reads the pipe.
	busyShell = `set -o pipefail; busy() {
		wrap k sh -c ': >started; until [ -e read ]; do sleep 0.02; done; wc -l | tee -a effects' <&0 &
		until [ -e started ]; do sleep 0.02; done; now=$(date); : >read; wait $!; }; `
	ownTool = `mkdir -p bin; printf '#!/bin/sh\necho ok | tee -a effects\n' | tee tool >bin/tool; chmod +x tool bin/tool; `
	// collector reads the list while it holds the unread output of a job.
	collector = `python3 -c '
import os, subprocess, sys, time
job = subprocess.Popen(["wrap", "k", "sh", "-c", "seq 99; : >started; until [ -e read ]; do sleep 0.02; done; echo 1 >>effects"], stdout=subprocess.PIPE)
if sys.argv[1:]:
    while not os.path.exists("started"): time.sleep(0.02)
else:
    open("read", "w"); job.wait()
print(len(sys.stdin.readlines()))
open("read", "w"); job.wait()'`
)

var situations = map[string]situation{
	"loop":                  loopOver("seq 20", "19"),
	"loop over 500 kB":      loopOver("seq -f %099g 5000 | sed '1s/^0*//'", "4999"),
	"loop over half pages":  loopOver("{ echo 1; yes $(printf %02048d 0) | dd bs=2049 count=244 iflag=fullblock status=none; }", "244"),
	"loop over a slow list": loopOver("{ seq 5; sleep 7; seq 5; }", "9"),
	"loop that collects":    {before: "seq 3 | " + collector + " first", script: "seq 20 | " + collector, want: "20", programs: []string{"python3"}},
	"busy shell":            {script: busyShell + "seq 99999 | busy", want: "99999"},
	"collected output":      {script: "set -o pipefail; seq 999999 | { n=$(wrap k " + countLines + "); echo $n; cat; }", want: "999999"},

	"input on two descriptors": {script: `seq 3 | FLAGS='--input /dev/fd/5' wrap k ` + countLines + ` 5<&0`, want: "3"},
	"input under two names":    {script: `seq 3 | FLAGS='--input /dev/fd/5 --input /dev/stdin' wrap k ` + countLines + ` 5<&0`, want: "3"},
	"input from a finished writer": {
		script: `rm -f p; mkfifo p; seq 3 >p & { wait; FLAGS='--input /dev/stdin --input p' wrap k ` + countLines + `; } <p`, want: "3",
	},
	"input named and inherited": {script: `rm -f p; mkfifo p; seq 3 >p & FLAGS='--input p' wrap k sh -c 'wc -l <&7 | tee -a effects' 7<p`, want: "3"},
	"input from Node.js": {
		script: `FLAGS='--input /dev/stdin' node -e 'child_process.execFileSync("wrap", process.argv.slice(1),
			{input: "x\n".repeat(300000), stdio: ["pipe", 1, 2]})' k ` + countLines,
		want: "300000", programs: []string{"node"},
	},

	"filter that ends soon": {script: `wrap k bash -c 'echo 1 >>effects; exec > >(tail -n 1); seq 1000' | cat`, want: "1000", each: true},
	"quiet daemon": {
		script: `wrap k sh -c 'sleep 300 & echo $! >pid; echo ok | tee -a effects' && if [ -e pid ]; then kill $(cat pid); rm pid; fi`, want: "ok", each: true,
	},

	"descriptor":                {script: `wrap k sh -c 'echo 1 >&9' 9>>effects`, each: true},
	"descriptor without #!":     {script: `echo 'echo 1 >&9' >job; chmod +x job; wrap k ./job 9>>effects`, each: true},
	"descriptors at the limit":  {script: `ulimit -n 99; wrap k bash -c 'echo 1 >&96; echo 2 >&98' 96>>effects 98>>effects`, each: true},
	"relative entry of PATH":    {script: ownTool + `rm tool; PATH=bin:$PATH wrap k tool`, want: "ok", each: true},
	"dot in PATH":               {script: ownTool + `PATH=.:$PATH wrap k tool`, want: "ok", each: true},
	"empty entry of PATH":       {script: ownTool + `PATH=:$PATH wrap k tool`, want: "ok", each: true},
	"directory outside of PATH": {script: ownTool + `rm tool; cd bin; wrap k tool 2>/dev/null; echo $?`, want: "127", each: true},
	"link in PATH": {
		script: ownTool + `rm tool; mkdir -p a/b; ln -sfn a/b link; PATH=link/../bin:$PATH wrap k tool 2>/dev/null; echo $?`, want: "127", each: true,
	},
}

func TestWrapperIsTransparent(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, s := range situations {
		for shell := range strings.FieldsSeq(cmp.Or(s.shells, "bash")) {
			t.Run(name+"/"+shell, func(t *testing.T) {
				t.Parallel()
				needs.Programs(t, s.programs...)
				bare := newWrapped(t, shell, "bare").script(s.script)
				require.Zero(t, bare.code, bare.stderr)
				require.Equal(t, s.want, strings.TrimSpace(bare.stdout))
				s.compare(newWrapped(t, shell, "run"), bare)
				if s.each {
					s.compare(newWrapped(t, shell, "each"), bare)
				}
			})
		}
	}
}

func (s situation) compare(w wrapped, bare scriptResult) {
	require.Zero(w.t, w.script(s.before).code)
	require.Equal(w.t, bare, w.script(s.script))
	if s.before == "" {
		require.Equal(w.t, bare, w.script(s.script), "the replay")
	}
}

func TestReplayWarnsBeforeItDiscardsSharedInput(t *testing.T) {
	t.Parallel()
	w := newWrapped(t, "bash", "run")
	const script = busyShell + "seq 999999 | busy"
	first, replay := w.script(script), w.script(script)
	require.Equal(t, scriptResult{stdout: "999999\n", effects: []string{"999999"}}, first)
	require.Contains(t, replay.stderr, "add </dev/null")
	replay.stderr = ""
	require.Equal(t, first, replay)
}

func TestInputRejectsAnEndlessPipe(t *testing.T) {
	t.Parallel()
	got := newWrapped(t, "sh", "run").script("mkfifo p; FLAGS='--input /dev/stdin' wrap k " + countLines + " <>p")
	require.Equal(t, 125, got.code)
	require.Contains(t, got.stderr, "never ends")
	require.Empty(t, got.effects)
}

func TestCutOutputIsReported(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, late := range map[string]string{
		"much": "exec > >(tac); seq 900000",
		"slow": "while echo line; do sleep 0.05; done &",
	} {
		for call, effects := range map[string][]string{
			"idemctl run -q --key k -- bash job 1":                             {"1"},
			"seq 2 | idemctl each -q --scope s --replay-output -- bash job {}": {"1", "2"},
		} {
			t.Run(fmt.Sprint(name, effects), func(t *testing.T) {
				t.Parallel()
				w := newWrapped(t, "bash", "bare")
				require.NoError(t, os.WriteFile(filepath.Join(w.dir, "job"), []byte("echo $1 >>effects; "+late), 0o600))
				for _, code := range []int{74, 77} {
					got := w.script(call)
					require.Equal(t, code, got.code, got.stderr)
					require.Contains(t, got.stderr, "a background process kept writing")
					require.ElementsMatch(t, effects, got.effects)
				}
			})
		}
	}
}

// The script of each case follows the advice of the call before it.
func TestAdviceOnCutOutput(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const (
		daemon = ` -- sh -c 'echo run >>effects; (trap "" PIPE; yes 2>/dev/null) &'`
		quiet  = ` -- sh -c 'echo run >>effects'`
		run    = "idemctl run -q --key k "
		each   = "echo 1 | idemctl each -q --scope s "
	)
	type call struct {
		script string
		code   int
		says   string
	}
	for name, c := range map[string]struct {
		calls []call
		runs  int
	}{
		"accepted at once": {runs: 1, calls: []call{
			{run + "--allow-incomplete" + daemon + " >/dev/null", 0, "^$"},
			{run + "--allow-incomplete" + daemon + " >/dev/null", 0, "^$"},
		}},
		"accepted later": {runs: 1, calls: []call{
			{run + daemon + " >/dev/null", 74, "daemon's log, pass --allow-incomplete\n"},
			{run + daemon + " >/dev/null", 77, "pass --allow-incomplete to accept the record"},
			{run + "--allow-incomplete" + daemon + " >/dev/null", 0, "^$"},
		}},
		"file": {runs: 2, calls: []call{
			{run + "--allow-incomplete" + daemon + " >out", 74, "pass --force.*log, do not send standard output to a file or pipe"},
			{run + "--force" + quiet, 0, "^$"},
			{run + quiet, 0, "^$"},
		}},
		"pipe": {runs: 1, calls: []call{
			{"set -o pipefail; " + run + "--allow-incomplete" + daemon + " | cat >/dev/null", 74, "file or pipe"},
		}},
		"each": {runs: 2, calls: []call{
			{each + "--replay-output" + daemon + " {} >/dev/null", 74, "make the command wait"},
			{each + "--replay-output" + daemon + " {} >/dev/null", 77, "omit --replay-output, or purge the key"},
			{each + daemon + " {}", 0, "^$"},
			{"idemctl purge -qy s/1 && " + each + "--replay-output" + quiet + " {}", 0, "^$"},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWrapped(t, "bash", "bare")
			var effects []string
			for _, call := range c.calls {
				got := w.script(call.script)
				require.Equal(t, call.code, got.code, got.stderr)
				require.Regexp(t, call.says, got.stderr)
				effects = got.effects
			}
			require.Len(t, effects, c.runs)
		})
	}
}

// Whether Go overwrites a descriptor depends on which numbers the other items have just freed, so this test opens many.
func TestEveryItemInheritsEveryDescriptor(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	got := newWrapped(t, "bash", "bare").script(`export fds=$(seq 10 2 200)
		for n in $fds; do eval "exec $n</dev/null"; done
		seq 3000 | idemctl each -q -j 16 --scope s -- sh -c 'for n in $fds; do [ -e /dev/fd/$n ] || echo $n; done; echo $0 >>effects' {}`)
	require.Empty(t, got.stdout+got.stderr)
	require.Len(t, got.effects, 3000)
}
