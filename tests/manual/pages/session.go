//go:build unix

package pages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// timeout ends a page that hangs. It allows for compiling with an empty cache on a busy machine.
const timeout = 5 * time.Minute

// The script calls _ended after each command. It marks the end of the command's output with the
// exit status between two separators, and preserves $?. The first form stops the session if the
// status is not the expected one.
const (
	separator  = "\x1e"
	stopping   = `_ended() { local status=$?; printf '\036%d\036' $status; [ $status = "$1" ] || exit 0; return $status; }` + "\n"
	continuing = `_ended() { local status=$?; printf '\036%d\036' $status; return $status; }` + "\n"
)

// After a fault, a page may wait for something that never happens. boundedWait replaces such a
// loop with one that fails after a minute.
var waitLoop = regexp.MustCompile(`^(until .*); done$`)

const boundedWait = `_end=$$((SECONDS + 60)); $1; ((SECONDS < _end)) || break; done; ((SECONDS < _end))`

// A Fault is a command with an unexpected exit status, or a line of output that was not printed.
type Fault struct {
	Block   int // the line of the opening fence of the block with the commands
	Line    int
	Problem string
	Status  string // the unexpected exit status, if that is the problem
	Text    string // the command or the expected line
	Output  string
}

func (f Fault) Error() string {
	return fmt.Sprintf("%d: %s:\n%s\noutput:\n%s", f.Line, f.Problem, f.Text, f.Output)
}

// A Session is the place where a page runs.
type Session struct {
	Dir string
	Env []string // added to the process's environment, less its IDEM_ variables
}

// Check runs a page until a command fails, and returns the first fault. Its errors begin with a
// line number.
func (s Session) Check(ctx context.Context, page string) error {
	steps, err := parse(page)
	if err != nil {
		return err
	}
	faults, err := s.run(ctx, stopping, steps)
	if len(faults) > 0 {
		return faults[0]
	}
	return err
}

// Faults runs a whole page, also after a command has failed, and returns all its faults. It is an
// error if the session does not reach the end of the page.
func (s Session) Faults(ctx context.Context, page string) ([]Fault, error) {
	steps, err := parse(page)
	if err != nil {
		return nil, err
	}
	for _, step := range steps {
		for i, c := range step.commands {
			step.commands[i].text = waitLoop.ReplaceAllString(c.text, boundedWait)
		}
	}
	return s.run(ctx, continuing, steps)
}

func (s Session) run(ctx context.Context, prelude string, steps []step) (faults []Fault, err error) {
	var script strings.Builder
	script.WriteString(prelude)
	for _, step := range steps {
		for _, c := range step.commands {
			fmt.Fprintf(&script, "%s\n_ended %d\n", c.text, c.status)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	transcript, err := s.bash(ctx, script.String())
	if err != nil {
		return nil, err
	}
	ending := "the shell exited"
	if ctx.Err() != nil {
		ending = "the page timed out"
	}

	parts := strings.Split(transcript, separator) // output, status, output, status, ..., the remaining output
	for _, step := range steps {
		output := ""
		for _, c := range step.commands {
			output += parts[0]
			if len(parts) < 3 {
				return faults, Fault{Block: step.line, Line: c.line, Problem: ending + " during this command", Text: c.text, Output: output}
			}
			if parts[1] != strconv.Itoa(c.status) {
				problem := fmt.Sprintf("exit status %s, want %d", parts[1], c.status)
				faults = append(faults, Fault{Block: step.line, Line: c.line, Problem: problem, Status: parts[1], Text: c.text, Output: output})
			}
			parts = parts[2:]
		}
		for _, fault := range step.output.missing(output) {
			fault.Block = step.line
			faults = append(faults, fault)
		}
	}
	return faults, nil
}

// bash runs a script without a terminal, then kills its process group. It returns both output streams.
func (s Session) bash(ctx context.Context, script string) (transcript string, err error) {
	scratch, err := os.MkdirTemp("", "page")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	file := filepath.Join(scratch, "page.sh")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		return "", err
	}
	// With a pipe, Wait would also wait for the background processes.
	output, err := os.OpenFile(filepath.Join(scratch, "output"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, output.Close()) }()

	session := exec.CommandContext(ctx, "bash", file)
	session.Dir, session.Stdout, session.Stderr = s.Dir, output, output
	session.Env = slices.DeleteFunc(session.Environ(), func(v string) bool { return strings.HasPrefix(v, "IDEM_") })
	session.Env = append(session.Env, s.Env...)
	session.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := session.Start(); err != nil {
		return "", err
	}
	_ = session.Wait()                                      // the transcript shows how far the script got
	_ = syscall.Kill(-session.Process.Pid, syscall.SIGKILL) // fails if the group is empty

	written, err := os.ReadFile(output.Name())
	return string(written), err
}
