package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// finishedWork has shell lines that finish keys. Each effect appends a line to the file "ran".
var finishedWork = map[string]string{
	"run":            `idemctl run --key plain -- sh -c 'echo plain >>ran'`,
	"healed failure": `job() { idemctl run --key healed -- sh -c '[ -e up ] || { : >up; exit 69; }; echo healed >>ran'; }; job || job`,
	"changed input":  `[ -e in ] || echo 1 >in; idemctl run --key input --input in --on-change rerun -- sh -c 'echo input >>ran'`,
	"marked input":   `[ -e own ] || : >own; idemctl run --key marked --input own -- sh -c 'echo marked >>ran; echo 1 >own' || [ $? = 125 ]`,
	"cut failure":    `idemctl run --key cut --max-output 100 --on-failure replay -- sh -c 'echo cut >>ran; seq 1000; exit 3' || [ $? = 3 ]`,
	"period":         `idemctl run --key monthly --once-per month --tz UTC -- sh -c 'echo monthly >>ran'`,
	"each":           `seq 60 | idemctl each --scope items -j 4 -- sh -c 'echo "item-$0" >>ran' {}`,
	"rows":           `printf 'id,n\na,1\nb,2\n' | idemctl each --scope rows --format csv --key {id} --on-change rerun -- sh -c 'echo "row-$0" >>ran' {id}`,
}

// Given what the working tree has stored, the baseline replays a finished key or rejects it. It
// never runs the key again.
func TestBaselineRepeatsNoFinishedKey(t *testing.T) {
	baseline, err := unpackBaseline("../..")
	require.NoError(t, err)
	current, released := buildPrograms(t, "../.."), buildPrograms(t, baseline)

	check := func(t *testing.T, store, line string) {
		dir := t.TempDir()
		out, err := shell(t, current, dir, store, line)
		require.NoError(t, err, out)
		before := effects(t, dir)
		require.NotEmpty(t, before)

		out, err = shell(t, released, dir, store, line)
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			require.NotContains(t, []int{126, 127}, exit.ExitCode(), "the baseline did not start: %s", out)
			t.Log("the baseline rejects the call:", out)
		} else {
			require.NoError(t, err)
		}
		require.NotContains(t, out, "wrong result")
		require.Equal(t, before, effects(t, dir))
	}

	for name, start := range map[string]func(*testing.T) string{
		"file":       func(*testing.T) string { return "idem.db" },
		"PostgreSQL": startPostgres,
		"Redis":      startRedis,
	} {
		t.Run(name, func(t *testing.T) {
			store := start(t)
			for name, line := range finishedWork {
				t.Run(name, func(t *testing.T) { check(t, store, line) })
			}
		})
	}
	t.Run("successes that await a flush", func(t *testing.T) {
		needs.Programs(t, "strace")
		check(t, "idem.db", `seq 3 | strace -f -qq -o trace -e trace=syncfs -e inject=syncfs:delay_enter=2s idemctl each --scope killed -- `+
			`sh -c 'echo "$0" | tee "out$0" >>ran; [ "$0" != 3 ] || kill -KILL $PPID' {} || [ $? = 137 ]`)
	})
	t.Run("Go tool", func(t *testing.T) { check(t, "", "tool shared") })
	t.Run("killed service", func(t *testing.T) { check(t, "", "tool killed") })
}

// buildPrograms returns a directory with a tree's programs. Its idemctl has the database drivers.
func buildPrograms(t *testing.T, tree string) string {
	bin := t.TempDir()
	tool, err := filepath.Abs("testdata/tool.go")
	require.NoError(t, err)
	build := func(dir, name, source string) {
		_, err := output(filepath.Join(tree, dir), "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", filepath.Join(bin, name), source)
		require.NoError(t, err)
	}
	build(".", "tool", tool)
	build("cmd/idemctl/idemctl-cluster", "idemctl", ".")
	return bin
}

func shell(t *testing.T, bin, dir, store, line string) (string, error) {
	cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
	cmd.Dir, cmd.Env = dir, []string{"IDEM_DB=" + store, "HOME=" + dir, "PATH=" + bin + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func effects(t *testing.T, dir string) []string {
	ran, err := os.ReadFile(filepath.Join(dir, "ran"))
	require.NoError(t, err)
	return strings.Fields(string(ran))
}

// startPostgres returns the URL of an empty store.
func startPostgres(t *testing.T) string {
	dbserver.NeedPostgres(t)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitPostgres(dir, "secret"))
	dbserver.Postgres(dir, "port=5432").Run(t)
	return "postgres://idem:secret@/postgres?host=" + dir + "&port=5432"
}

// startRedis is like startPostgres.
func startRedis(t *testing.T) string {
	dbserver.NeedRedis(t)
	dir, port := needs.SocketDir(t), needs.Port(t)
	require.NoError(t, dbserver.InitRedis(dir, "appendonly yes", "appendfsync always", "port "+port))
	dbserver.Redis(dir).Run(t)
	return "redis://127.0.0.1:" + port
}
