package stored

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// writingScript logs its item in $LOG, and prints and writes $EFFECT. While the store is being
// written, it changes the input for the item "editing", and kills idemctl for the item "killing".
const writingScript = `echo "$1" >>"$LOG"; echo "$EFFECT" | tee "$LOG.$1"
case $1:$EFFECT in editing:original) echo more >>input;; killing:original) kill -9 $PPID;; esac`

// writingBatch is a batch of idemctl each that runs writingScript.
type writingBatch struct {
	effects
	program, db string
	wrapper     []string // the command that starts idemctl, if any
	dir, list   string
}

// idemctl runs a command in the batch's directory, and returns its exit code and output.
func (b *writingBatch) idemctl(command string, args ...string) (code int, output string) {
	r := b.run
	log := filepath.Join(r.TempDir(), "ran")
	Check(r.T, os.WriteFile(log, nil, 0o600))
	line := slices.Concat(b.wrapper, []string{b.program, command, "--db", b.db}, args)
	var stderr strings.Builder
	cmd := exec.CommandContext(r.Context(), line[0], line[1:]...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = b.dir, strings.NewReader(b.list), &stderr
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "EFFECT=" + r.Effect(), "LOG=" + log}
	out, err := cmd.Output()
	if !errors.As(err, new(*exec.ExitError)) {
		Check(r.T, err)
	}
	r.Log(stderr.String())
	ran, err := os.ReadFile(log)
	Check(r.T, err)
	b.done = append(b.done, strings.Fields(string(ran))...)
	return cmd.ProcessState.ExitCode(), string(out)
}

func (b *writingBatch) each(flags ...string) (code int, output string) {
	return b.idemctl("each", append(flags, "--scope", b.run.Key.ID, "--", "sh", "-c", writingScript, "sh")...)
}

// editedInput leaves a success during which its --input changed. It fails until a call accepts that.
func editedInput(r *Run, program, db string) {
	b := writingBatch{run: r, program: program, db: db, dir: r.TempDir(), list: "editing\n"}
	Check(r.T, os.WriteFile(filepath.Join(b.dir, "input"), []byte("first\n"), 0o600))
	code, _ := b.each("--input", "input")
	expect(r, "exit code", code, 1)
	b.expectOnce("editing")
	if r.Writing {
		return
	}
	code, _ = b.each("--input", "input", "--on-change", "accept")
	expect(r, "exit code of accepting", code, 0)
	b.expect()
}

// awaitedFlush kills a batch while a success awaits the flush. No later call can make up for that
// flush, so the item is left to an operator, and keeps its output.
func awaitedFlush(r *Run, program, db string) {
	b := writingBatch{run: r, program: program, db: db, dir: "/dev", list: "written\nkilling\n"} // not the killed call's file system
	if r.Writing {
		killed := b
		killed.dir = r.TempDir()
		killed.wrapper = []string{"strace", "-f", "-qq", "-o", "trace", "-e", "trace=syncfs", "-e", "inject=syncfs:delay_enter=5s"}
		killed.each("--lease", "15s") // it outlasts the session, which in a server's dump would never expire
		killed.expect("written", "killing")
		Check(r.T, os.RemoveAll(killed.dir))
	}
	code, _ := b.each() // it waits until the killed call is known to be gone
	expect(r, "exit code", code, 76)
	_, claim := b.idemctl("get", r.Key.ID+"/written", "--value")
	expect(r, "awaits a flush", strings.Contains(claim, `"awaits_flush"`), true)
	if !r.Writing {
		code, _ = b.idemctl("resolve", r.Key.ID+"/written", "--completed", "--reason", "checked", "--yes")
		expect(r, "exit code of resolve", code, 0)
		_, output := b.each("--replay-output")
		expect(r, "output", output, "original\n")
	}
	b.expect()
}
