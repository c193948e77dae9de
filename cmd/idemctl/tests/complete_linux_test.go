package tests

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// bashCompletion is what the completions of all programs need in bash.
const bashCompletion = "/usr/share/bash-completion/bash_completion"

// TestCompletionInShells has a person type the beginning of a key and press the tab key. What a key holds never runs.
func TestCompletionInShells(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	shells := map[string]struct {
		args  []string
		setup string
	}{
		"bash": {[]string{"--norc", "--noprofile", "-i"}, "source " + bashCompletion + "; source <(idemctl completion bash)"},
		"zsh":  {[]string{"-f", "-i"}, "autoload -U compinit; compinit -D -u; source <(idemctl completion zsh)"},
		"fish": {[]string{"--no-config", "-i"}, "idemctl completion fish | source"},
	}
	for name, shell := range shells {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			needs.Programs(t, name)
			if name == "bash" {
				needs.File(t, bashCompletion, "bash-completion")
			}
			dir := t.TempDir()
			g, err := idem.Open(filepath.Join(dir, "idem.db"))
			require.NoError(t, err)
			for _, id := range []string{"1042", "$(touch gone)1", "$(touch gone)2", "`touch gone`", "; touch gone"} {
				_, err := idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) { return "", nil })
				require.NoError(t, err)
			}
			require.NoError(t, g.Close())

			person, program := openTerminal(t)
			cmd := exec.Command(name, shell.args...)
			cmd.Dir = dir
			cmd.Env = append(os.Environ(), "IDEM_DB=idem.db", "HOME="+dir, "TERM=xterm", "HISTFILE=")
			cmd.Stdin, cmd.Stdout, cmd.Stderr = program, program, program
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
			require.NoError(t, cmd.Start())
			t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
			require.NoError(t, program.Close())
			_, err = person.WriteString(shell.setup + "; echo is read''y\n")
			require.NoError(t, err)
			readUntil(t, person, "is ready")
			_, err = person.WriteString("idemctl get ch\t")
			require.NoError(t, err)
			stop := pressAgain(person)
			readUntil(t, person, "arge/1042")
			stop()
			_, err = person.WriteString("\t\t\n")
			require.NoError(t, err)
			readUntil(t, person, "completed")
			require.NoFileExists(t, filepath.Join(dir, "gone"))
		})
	}
}

// pressAgain presses the tab key every other second, as a person does when nothing comes: on a busy machine a completion gives up. stop
// returns when that has ended.
func pressAgain(person *os.File) (stop func()) {
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-time.After(2 * time.Second):
				_, _ = person.WriteString("\t") // reading tells if the shell has gone
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped); <-ended }
}
