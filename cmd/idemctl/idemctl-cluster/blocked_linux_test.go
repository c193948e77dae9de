package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func newFile(t *testing.T) string { return filepath.Join(needs.SocketDir(t), "idem.db") }

func openService(t *testing.T, db string, opts ...idem.Option) *idem.Guard {
	g, err := idem.Open(db, opts...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

// scriptedJob has the key NAME/a. Its command counts its runs, and then runs the script that the test has chosen.
type scriptedJob struct {
	t       *testing.T
	db, dir string
	key     string
	call    []string
}

func newScriptedJob(t *testing.T, db, command, name string) scriptedJob {
	j := scriptedJob{t, db, t.TempDir(), name + "/a", []string{command, "--scope", name, "--key", "a"}}
	if command == "each" {
		j.call = []string{command, "--scope", name, "--file", j.write("list", "a")}
	}
	return j
}

func (j scriptedJob) write(name, text string) string {
	path := filepath.Join(j.dir, name)
	require.NoError(j.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (j scriptedJob) args(flags ...string) []string {
	retention := []string{"--retention", "24h"} // shorter than an unresolved record is kept
	return slices.Concat(j.call, retention, flags, []string{"--", "sh", "-c", `cd "$0"; echo >>runs; . ./script`, j.dir})
}

func (j scriptedJob) runs() int {
	text, _ := os.ReadFile(filepath.Join(j.dir, "runs")) // it is missing before the first
	return len(text)
}

type shownRecord struct {
	State     string `json:"state"`
	ExpiresAt string `json:"expires_at"`
}

func (j scriptedJob) record() (rec shownRecord) {
	out, err := command(j.db, "get", j.key, "-o", "json").Output()
	require.NoError(j.t, json.Unmarshal(out, &rec), err)
	return rec
}

// interrupt leaves an interrupted rerun, and returns the call's messages.
func (j scriptedJob) interrupt(script string) string {
	j.write("script", script)
	out, err := command(j.db, j.args(rerunFlag)...).CombinedOutput()
	require.Error(j.t, err)
	j.awaitRetryable()
	return string(out)
}

func (j scriptedJob) awaitRetryable() {
	require.Eventually(j.t, func() bool { return j.record().State == "retryable" }, time.Minute, 200*time.Millisecond)
}

const rerunFlag = "--on-interrupted=rerun"

func TestBlockedJobIsAProblem(t *testing.T) {
	for name, start := range map[string]func(*testing.T) string{
		"file": newFile,
		"socket": func(t *testing.T) string {
			db := newFile(t)
			openService(t, db, admin.Socket(admin.Config{}))
			return db
		},
		"postgres": func(t *testing.T) string { return startPostgres(t) + "blocked" },
		"redis":    func(t *testing.T) string { return startRedis(t) + "blocked" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := start(t)
			for _, command := range []string{"run", "each"} {
				j := newScriptedJob(t, db, command, command+"-stopped")
				hints := j.interrupt("exit 143")
				require.Contains(t, hints, "Repeat this call")
				require.NotContains(t, hints, "resolve")
				j.testBlocks()

				j = newScriptedJob(t, db, command, command+"-killed")
				j.interrupt("kill -9 $PPID")
				j.testBlocks()
			}
			newScriptedJob(t, db, "run", "stalled").testStalledOwner()
		})
	}
}

func (j scriptedJob) testBlocks() {
	t, before := j.t, j.record()
	run(t, 0, j.db, "doctor")
	run(t, 76, j.db, j.args()...)
	require.Equal(t, "interrupted", j.record().State)
	require.Greater(t, j.record().ExpiresAt, before.ExpiresAt, "it is unresolved now")
	require.Contains(t, run(t, 4, j.db, "doctor"), j.key)
	require.Regexp(t, `problem .*interrupted`, run(t, 0, j.db, "report"))
	j.write("script", "")
	run(t, 0, j.db, j.args(rerunFlag)...)
	require.Equal(t, 2, j.runs())
}

func (j scriptedJob) testStalledOwner() {
	t := j.t
	j.write("script", "kill -STOP $PPID")
	owner := command(j.db, j.args(rerunFlag, "--lease", "5s")...)
	require.NoError(t, owner.Start())
	defer func() { _ = owner.Process.Kill() }()
	require.Eventually(t, func() bool { return j.runs() == 1 }, time.Minute, 10*time.Millisecond)
	j.awaitRetryable()
	run(t, 76, j.db, j.args()...)
	require.Equal(t, "interrupted", j.record().State)
	require.NoError(t, owner.Process.Signal(syscall.SIGCONT))
	require.NoError(t, owner.Wait())
	run(t, 0, j.db, j.args(rerunFlag)...)
	require.Equal(t, 1, j.runs())
}

func TestBlockedJobIgnoresAReadOnlyStore(t *testing.T) {
	for _, command := range []string{"run", "each"} {
		j := newScriptedJob(t, newFile(t), command, "job")
		j.interrupt("exit 143")
		openService(t, j.db, admin.Socket(admin.Config{ReadOnly: true}))
		run(t, 76, j.db, j.args()...)
		require.Equal(t, "retryable", j.record().State)
	}
}
