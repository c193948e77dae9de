// Package markstest checks each --mark-done and --mark-pending on any store, and counts the effects.
package markstest

import (
	"bufio"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Command returns a call of idemctl on the store under test.
type Command func(args ...string) *exec.Cmd

// Check runs every story. They use separate scopes of one store.
func Check(t *testing.T, command Command) {
	for name, story := range stories() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(&job{t: t, command: command, scope: name, dir: t.TempDir()})
		})
	}
}

// work logs its item, and then runs the file ITEM.sh if that exists.
const work = `echo "$1" >>log; echo "output of $1"; [ ! -e "$1.sh" ] || . "./$1.sh"`

// job is a batch with its own scope and directory.
type job struct {
	t       *testing.T
	command Command
	scope   string
	dir     string

	flags string   // of every call
	args  []string // of the command, after the item
}

func (j *job) write(name, content string) {
	require.NoError(j.t, os.WriteFile(filepath.Join(j.dir, name), []byte(content), 0o600))
}

// behave sets what the command does for an item from now on.
func (j *job) behave(item, script string) { j.write(item+".sh", script) }

// prepare returns a call of the job. The words of list are its lines, which it reads from a pipe.
func (j *job) prepare(list, flags string) *exec.Cmd {
	args := j.args
	if args == nil {
		args = []string{"{}"}
	}
	all := strings.Fields("each --lock-timeout 1m --scope " + j.scope + " " + j.flags + " " + flags)
	cmd := j.command(slices.Concat(all, []string{"--", "sh", "-c", work, "sh"}, args)...)
	cmd.Dir = j.dir
	if list != "" {
		cmd.Stdin = strings.NewReader(strings.ReplaceAll(list, " ", "\n") + "\n")
	}
	return cmd
}

// exits returns both outputs of a command, which must exit with the code.
func (j *job) exits(code int, cmd *exec.Cmd) string {
	j.t.Helper()
	out, err := cmd.CombinedOutput()
	require.Equal(j.t, code, cmd.ProcessState.ExitCode(), "%v: %s", err, out)
	return string(out)
}

// call calls the job, which must run exactly the items in ran.
func (j *job) call(list, flags string, code int, ran string) string {
	j.t.Helper()
	out := j.exits(code, j.prepare(list, flags))
	require.Equal(j.t, ran, j.ran(), out)
	return out
}

// mark is call for flags that must run nothing.
func (j *job) mark(list, flags string, code int) string {
	j.t.Helper()
	return j.call(list, flags, code, "")
}

// ran returns the items that have run since it was last called.
func (j *job) ran() string {
	path := filepath.Join(j.dir, "log")
	log, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	require.NoError(j.t, errors.Join(err, os.Remove(path)))
	return strings.Join(strings.Fields(string(log)), " ")
}

// hold starts an item, which runs until finish is called.
func (j *job) hold(item string) (finish func()) {
	j.exits(0, exec.Command("mkfifo", filepath.Join(j.dir, "gate")))
	j.behave(item, "read -r _ <gate")
	cmd := j.prepare(item, "--line-buffer")
	out, err := cmd.StdoutPipe()
	require.NoError(j.t, err)
	require.NoError(j.t, cmd.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(j.t, err)
	require.Equal(j.t, item, j.ran())
	return func() {
		j.write("gate", "\n")
		require.NoError(j.t, cmd.Wait())
	}
}

// idemctl runs another command, in which $S stands for the job's scope.
func (j *job) idemctl(code int, line string) string {
	j.t.Helper()
	cmd := j.command(strings.Fields("--lock-timeout 1m " + strings.ReplaceAll(line, "$S", j.scope))...)
	cmd.Dir = j.dir
	return j.exits(code, cmd)
}

// record is what get shows of an item.
type record struct {
	State, Error, Note string
	Version            uint64
	UpdatedAt          time.Time `json:"updated_at"`
	ExpiresAt          time.Time `json:"expires_at"`
}

func (r record) lifetime() time.Duration { return r.ExpiresAt.Sub(r.UpdatedAt).Round(time.Hour) }

func (j *job) get(item string) (r record) {
	j.t.Helper()
	out, err := j.command("--lock-timeout=1m", "get", j.scope+"/"+item, "-o", "json").Output()
	require.NoError(j.t, json.Unmarshal(out, &r), err) // get exits with 3 after it has printed a retryable record
	return r
}
