//go:build unix

package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestStages runs the stage runner of .ci/full on three small stages, of which the second fails until it is repaired.
func TestStages(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "bash", "git")
	runner, err := filepath.Abs(".ci/stages")
	require.NoError(t, err)
	dir := t.TempDir()
	shell := func(script string, args ...string) (string, int) {
		cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-euc", script, runner}, args...)...)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}
		out, _ := cmd.CombinedOutput()
		return string(out), cmd.ProcessState.ExitCode()
	}
	do := func(script string) {
		out, code := shell(script)
		require.Zero(t, code, out)
	}
	full := func(wantRan string, wantCode int, args ...string) string {
		t.Helper()
		do(": >.git/ran")
		out, code := shell(`source "$0"; stages=(a b-c d)
			stage_a() { echo -n a >>.git/ran; }
			stage_b_c() { echo -n b >>.git/ran; cat .git/repaired; echo -n c >>.git/ran; }
			stage_d() { echo -n d >>.git/ran; }
			run_stages "$@"`, args...)
		require.Equal(t, wantCode, code, out)
		ran, err := os.ReadFile(filepath.Join(dir, ".git/ran"))
		require.NoError(t, err)
		require.Equal(t, wantRan, string(ran))
		return out
	}
	const commit = "git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m test"
	do("git init -q; " + commit)

	require.Regexp(t, `(?s)\.git/repaired.*\na +passed +\d+ s\nb-c +FAILED +\d+ s\nd +passed +\d+ s\n`, full("abd", 1))
	do("grep -q repaired .git/ci-full/*/b-c.log; touch .git/repaired")
	require.Regexp(t, `\na +passed earlier +\d+ s\nb-c +passed +\d+ s\n`, full("bc", 0))
	full("", 0)
	full("da", 0, "--again", "d", "a")
	require.Contains(t, full("", 2, "a", "e"), "'e' is not a stage")
	do("touch edited")
	full("a", 0, "a")
	full("a", 0, "a")
	do("rm edited; " + commit)
	full("abcd", 0)
}
