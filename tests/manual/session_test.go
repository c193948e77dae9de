//go:build linux

package manual_test

import (
	"context"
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
)

// timeout ends a page that hangs. It allows for compiling with an empty cache on a busy machine.
const timeout = 5 * time.Minute

// The script calls _ended after each command. It marks the end of the command's output with the exit status between two
// separators, stops the session if that is not the expected one, and preserves $?.
const (
	separator = "\x1e"
	prelude   = `_ended() { local status=$?; printf '\036%d\036' $status; [ $status = "$1" ] || exit 0; return $status; }` + "\n"
)

// execute runs a page as one bash session that starts in dir. Its errors begin with a line number.
func execute(t *testing.T, page, dir string, env []string) error {
	t.Helper()
	steps, err := parse(page)
	if err != nil {
		return err
	}
	var script strings.Builder
	script.WriteString(prelude)
	for _, s := range steps {
		for _, c := range s.commands {
			fmt.Fprintf(&script, "%s\n_ended %d\n", c.text, c.status)
		}
	}
	transcript, ending := bash(t, script.String(), dir, env)

	parts := strings.Split(transcript, separator) // output, status, output, status, ..., the remaining output
	for _, s := range steps {
		output := ""
		for _, c := range s.commands {
			output += parts[0]
			if len(parts) < 3 {
				return fmt.Errorf("%d: %s during this command:\n%s\noutput:\n%s", c.line, ending, c.text, output)
			}
			if parts[1] != strconv.Itoa(c.status) {
				return fmt.Errorf("%d: exit status %s, want %d:\n%s\noutput:\n%s", c.line, parts[1], c.status, c.text, output)
			}
			parts = parts[2:]
		}
		if err := s.output.match(output); err != nil {
			return err
		}
	}
	return nil
}

// bash runs a script without a terminal, then kills its process group. It returns both output streams and why the script ended.
func bash(t *testing.T, script, dir string, env []string) (transcript, ending string) {
	t.Helper()
	scratch := t.TempDir()
	file := filepath.Join(scratch, "page.sh")
	require.NoError(t, os.WriteFile(file, []byte(script), 0o600))
	// With a pipe, Wait would also wait for the background processes.
	output, err := os.OpenFile(filepath.Join(scratch, "output"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	require.NoError(t, err)
	defer func() { require.NoError(t, output.Close()) }()

	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	session := exec.CommandContext(ctx, "bash", file)
	session.Dir, session.Stdout, session.Stderr = dir, output, output
	session.Env = slices.DeleteFunc(session.Environ(), func(v string) bool { return strings.HasPrefix(v, "IDEM_") })
	session.Env = append(session.Env, env...)
	session.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	require.NoError(t, session.Start())
	_ = session.Wait()                                      // the transcript shows how far the script got
	_ = syscall.Kill(-session.Process.Pid, syscall.SIGKILL) // fails if the group is empty

	written, err := os.ReadFile(output.Name())
	require.NoError(t, err)
	if ctx.Err() != nil {
		return string(written), "the page timed out"
	}
	return string(written), "the shell exited"
}
