//go:build unix

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The newest release runs nothing again after the working tree has erased its results, and every
// failure stays one.
func TestNewestReleaseAfterErasure(t *testing.T) {
	released, current := buildNewestRelease(t), buildTree(t, "../..")
	f := sharedFile{t, t.TempDir()}
	f.write("job", `echo "$1" >>ran; echo secret; test "$1" = large && seq 300000; exit "$2"`)
	f.write("list", "item\n")
	f.write("rows", "key,code,body\npaid,201,secret\nunpaid,402,secret\n")
	f.prints(released, "import rows --scope run --column code=code,body=body")
	calls := []struct {
		line          string
		before, after int
	}{
		{"run --key small -- sh job small 0", 0, 77},
		{"run --key large -- sh job large 0", 0, 77},
		{"run --key done --done-codes 3 -- sh job done 3", 3, 3},
		{"run --key failed --on-failure replay -- sh job failed 7", 7, 7},
		{"run --key retried --give-up-after 2 -- sh job retried 7", 7, 7},
		{"run --key paid --silent-replay -- sh job paid 0", 0, 0},
		{"run --key unpaid -- sh job unpaid 0", 1, 1},
		{"each --scope s --file list -- sh job {} 0", 0, 0},
		{"each --scope s --file list --replay-output -- sh job {} 0", 0, 77},
	}
	call := func(line string, want int) string {
		cmd := f.command(released, strings.Fields(line)...)
		out, _ := cmd.CombinedOutput()
		require.Equal(t, want, cmd.ProcessState.ExitCode(), "%s: %.500s", line, out)
		return string(out)
	}
	for _, c := range calls {
		call(c.line, c.before)
	}
	for range 2 { // the retryable failure runs once more, and is then given up
		f.prints(current, "purge --keep-keys --contains secret --yes")
		for _, c := range calls {
			if out := call(c.line, c.after); !strings.Contains(c.line, "retried") {
				require.NotContains(t, out, "secret", c.line)
			}
		}
	}
	for _, line := range []string{"check", "report", "export", "compact"} {
		f.prints(released, line)
	}
	require.Empty(t, f.prints(released, "ls --contains secret -o name")+f.prints(released, "ls --kind run.chunk -o name"))
	f.ranOnce("small", "large", "done", "failed", "retried", "retried", "item")
}
