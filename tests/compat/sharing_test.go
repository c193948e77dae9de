//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// sharedFile is a directory with a store and the log of the jobs that ran.
type sharedFile struct {
	*testing.T
	dir string
}

func (f sharedFile) command(idemctl string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(f.Context(), idemctl, args...)
	cmd.Dir, cmd.Env = f.dir, []string{"IDEM_DB=idem.db", "HOME=" + f.dir, "PATH=" + os.Getenv("PATH")}
	return cmd
}

// job logs its key and then runs script.
func job(key, script string) []string {
	return []string{"run", "--key", key, "--wait", "1m", "--", "sh", "-c", `echo "$0" >>ran; echo "$0"; ` + script, key}
}

func (f sharedFile) works(idemctl, want string, args ...string) {
	out, err := f.command(idemctl, append([]string{"--lock-timeout=1m"}, args...)...).CombinedOutput()
	assert.NoError(f, err, "%v: %s", args, out)
	assert.Contains(f, string(out), want, args)
}

// hold starts a job that lasts until finish is called.
func (f sharedFile) hold(idemctl, key string) (finish func() error) {
	cmd := f.command(idemctl, job(key, "cat")...)
	in, err := cmd.StdinPipe()
	require.NoError(f, err)
	out, err := cmd.StdoutPipe()
	require.NoError(f, err)
	require.NoError(f, cmd.Start())
	_, err = fmt.Fscanln(out, new(string))
	require.NoError(f, err)
	return func() error {
		require.NoError(f, in.Close())
		return cmd.Wait()
	}
}

// inProgress checks that a duplicate of a held job is refused.
func (f sharedFile) inProgress(idemctl, key string) {
	duplicate := f.command(idemctl, slices.Replace(job(key, "cat"), 4, 5, "0")...)
	out, _ := duplicate.CombinedOutput()
	assert.Equal(f, 75, duplicate.ProcessState.ExitCode(), "not in progress: %s", out)
}

func (f sharedFile) ranOnce(keys ...string) {
	ran, err := os.ReadFile(filepath.Join(f.dir, "ran"))
	require.NoError(f, err)
	require.ElementsMatch(f, keys, strings.Fields(string(ran)))
}

func buildTree(t *testing.T, tree string) string {
	binary := filepath.Join(t.TempDir(), "idemctl")
	_, err := output(tree, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "./cmd/idemctl")
	require.NoError(t, err)
	return binary
}

func unpackNewestRelease(t *testing.T) string {
	tree, err := unpackBaseline("../..")
	require.NoError(t, err)
	return tree
}

func buildNewestRelease(t *testing.T) string { return buildTree(t, unpackNewestRelease(t)) }

// inBothOrders runs a test twice, so that each program is the first to use the store once.
func inBothOrders(t *testing.T, released, current string, test func(f sharedFile, first, second string)) {
	t.Run("baseline first", func(t *testing.T) { test(sharedFile{t, t.TempDir()}, released, current) })
	t.Run("working tree first", func(t *testing.T) { test(sharedFile{t, t.TempDir()}, current, released) })
}

// The newest release and the working tree hold jobs in one file at the same time. Their batches take
// turns, because 08be07ad rejects the file while a busy program of a later release has its journal.
func TestNewestReleaseOnSharedFile(t *testing.T) {
	inBothOrders(t, buildNewestRelease(t), buildTree(t, "../.."), func(f sharedFile, first, second string) {
		f.share(inTurns, first, second)
		f.works(first, "", "check")
		f.works(second, "", "check")
	})
}

// pace says whether the batches of two programs overlap.
type pace int

const (
	together pace = iota
	inTurns
)

// share has two programs use the store at the same time. Each must respect the other's running
// jobs and replay its results.
func (f sharedFile) share(batches pace, programs ...string) {
	keys := []string{"held-0", "held-1"}
	var finishes []func() error
	for i, idemctl := range programs {
		finishes = append(finishes, f.hold(idemctl, keys[i]))
	}
	for i, idemctl := range programs {
		f.inProgress(idemctl, keys[1-i])
	}

	// Both programs compete for the same jobs and for the items of one batch.
	jobs, items := strings.Fields("job-a job-b job-c job-d job-e job-f"), make([]string, 60)
	for i := range items {
		items[i] = fmt.Sprint("item-", i)
	}
	require.NoError(f, os.WriteFile(filepath.Join(f.dir, "items"), []byte(strings.Join(items, "\n")), 0o600))
	runJobs := func(idemctl string) {
		for _, key := range jobs {
			f.works(idemctl, key, job(key, "")...)
		}
	}
	runBatch := func(idemctl string) {
		f.works(idemctl, "", "each", "--scope", "batch", "-j", "2", "--file", "items", "--", "sh", "-c", `echo "$0" >>ran`, "{}")
	}
	var all sync.WaitGroup
	for _, idemctl := range programs {
		all.Go(func() { runJobs(idemctl) })
		all.Go(func() { runBatch(idemctl) })
		if batches == inTurns {
			all.Wait()
		}
	}
	all.Wait()
	for _, finish := range finishes {
		require.NoError(f, finish())
	}

	for _, idemctl := range programs {
		runJobs(idemctl)
		runBatch(idemctl)
		for _, key := range keys {
			f.works(idemctl, key, job(key, "cat")...)
		}
	}
	f.ranOnce(slices.Concat(keys, jobs, items, f.heal(programs))...)
}

// heal has each program fail a job, which each program then completes, and which all must replay
// although its record may have a failure history. It returns the keys.
func (f sharedFile) heal(programs []string) (keys []string) {
	const script = `[ -e "$0" ] || { : >"$0"; echo down >&2; exit 69; }; echo "$0" >>ran; echo "$0"`
	for _, failing := range programs {
		for _, healing := range programs {
			key := fmt.Sprint("healed-", len(keys))
			keys = append(keys, key)
			args := []string{"run", "--key", key, "--", "sh", "-c", script, key}
			require.Error(f, f.command(failing, args...).Run())
			for _, idemctl := range append([]string{healing}, programs...) {
				f.works(idemctl, key, args...)
			}
		}
	}
	return keys
}
