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

const commitAll = "git add -A; git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m test"

// stagedRepo is a repository in which the stage runner of .ci/full runs small stages.
type stagedRepo struct {
	t                 *testing.T
	dir, temp, stages string
}

// newStagedRepo takes the script that defines the stages. They append their marks to $GIT/ran.
func newStagedRepo(t *testing.T, stages string) *stagedRepo {
	t.Helper()
	needs.Programs(t, "bash", "git")
	r := &stagedRepo{t: t, dir: t.TempDir(), temp: t.TempDir(), stages: stages}
	r.do("git init -q; " + commitAll)
	return r
}

// shell runs the script with the directory .ci as $0, and returns its output and exit code.
func (r *stagedRepo) shell(script string, args ...string) (string, int) {
	args = append([]string{"-euo", "pipefail", "-c", script, filepath.Join(repository, ".ci")}, args...)
	cmd := exec.CommandContext(r.t.Context(), "bash", args...)
	cmd.Dir = r.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + r.temp, "TMPDIR=" + r.temp, "GIT=" + r.dir + "/.git"}
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

func (r *stagedRepo) do(script string) string {
	r.t.Helper()
	out, code := r.shell(script)
	require.Zero(r.t, code, out)
	return out
}

func (r *stagedRepo) full(wantRan string, wantCode int, args ...string) string {
	r.t.Helper()
	out, code := r.shell(`: >.git/ran; source "$0/stages"; `+r.stages+"\n"+`run_stages "$@"`, args...)
	require.Equal(r.t, wantCode, code, out)
	require.Equal(r.t, wantRan, r.do("cat .git/ran"), out)
	return out
}

// TestStages runs three stages, of which the second fails until it is repaired.
func TestStages(t *testing.T) {
	enterRoot(t)
	r := newStagedRepo(t, `stages=(a b-c d) page_stages=(a b-c d)
		stage_a() { echo -n a >>.git/ran; }
		stage_b_c() { echo -n b >>.git/ran; cat .git/repaired; echo -n c >>.git/ran; }
		stage_d() { echo -n d >>.git/ran; }`)
	do, full := r.do, r.full

	require.Regexp(t, `(?s)\.git/repaired.*\na +passed +\d+ s\nb-c +FAILED +\d+ s\nd +passed +\d+ s\n`, full("abd", 1))
	do("grep -q repaired .git/ci-full/*/b-c.log; touch .git/repaired")
	require.Regexp(t, `\na +passed earlier +\d+ s\nb-c +passed +\d+ s\n`, full("bc", 0))
	full("", 0)
	full("da", 0, "--again", "d", "a")
	require.Contains(t, full("", 2, "a", "e"), "'e' is not a stage")
	do("touch edited")
	full("a", 0, "a")
	full("a", 0, "a")
	do("rm edited; " + commitAll)
	full("abcd", 0)
}
