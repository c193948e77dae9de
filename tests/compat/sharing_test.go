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

func (f sharedFile) worksOrIsRejected(idemctl, want string, args ...string) {
	out, err := f.command(idemctl, args...).CombinedOutput()
	if err != nil {
		want = `unknown format|is locked`
	}
	assert.Regexp(f, want, string(out), args)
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

func buildRelease(t *testing.T, commit string) string {
	tree, err := unpackRelease("../..", commit)
	require.NoError(t, err)
	return buildTree(t, tree)
}

func unpackNewestRelease(t *testing.T) string {
	list, err := os.ReadFile("../../.ci/releases")
	require.NoError(t, err)
	releases := strings.Fields(string(list))
	require.NotEmpty(t, releases)
	tree, err := unpackRelease("../..", releases[len(releases)-1])
	require.NoError(t, err)
	return tree
}

func buildNewestRelease(t *testing.T) string { return buildTree(t, unpackNewestRelease(t)) }

// The newest release and the working tree use one file at the same time, and neither is rejected.
func TestNewestReleaseOnSharedFile(t *testing.T) {
	released, current := buildNewestRelease(t), buildTree(t, "../..")

	for name, programs := range map[string][]string{"old file": {released, current}, "new file": {current, released}} {
		t.Run(name, func(t *testing.T) {
			f, keys := sharedFile{t, t.TempDir()}, []string{"held-0", "held-1"}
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
			require.NoError(t, os.WriteFile(filepath.Join(f.dir, "items"), []byte(strings.Join(items, "\n")), 0o600))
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
			}
			all.Wait()
			for _, finish := range finishes {
				require.NoError(t, finish())
			}

			for _, idemctl := range programs {
				runJobs(idemctl)
				runBatch(idemctl)
				for _, key := range keys {
					f.works(idemctl, key, job(key, "cat")...)
				}
				f.works(idemctl, "", "check")
			}
			f.ranOnce(slices.Concat(keys, jobs, items)...)
		})
	}
}

// A release on the same file must never miss a record that is only in the shared journal, or discard that journal.
func TestReleaseOnSharedFile(t *testing.T) {
	released, current := buildRelease(t, "ad5e184"), buildTree(t, "../..")

	for name, creator := range map[string]string{"old file": released, "new file": current} {
		t.Run(name, func(t *testing.T) {
			f, keys := sharedFile{t, t.TempDir()}, strings.Fields("job-a job-b job-c job-d job-e job-f")
			f.works(creator, "first", job("first", "")...)
			visit := func() {
				f.worksOrIsRejected(released, "held", "ls")
				f.worksOrIsRejected(released, "", "compact")
				for _, key := range keys {
					f.worksOrIsRejected(released, key, job(key, "")...)
				}
			}
			share := func() {
				for _, key := range append([]string{"first"}, keys...) {
					f.works(current, key, job(key, "")...)
				}
			}
			finish := f.hold(current, "held")
			var all sync.WaitGroup
			for _, process := range []func(){visit, share, share, share} {
				all.Go(process)
			}
			all.Wait()
			require.NoError(t, finish())
			visit()
			share()
			f.works(current, "held", job("held", "cat")...)
			f.works(current, "", "check")
			f.ranOnce(append(keys, "first", "held")...)
		})
	}

	// tests/upgrade has the table of everything that must not convert a file. Here the release itself continues afterwards.
	t.Run("replays during a job", func(t *testing.T) {
		f := sharedFile{t, t.TempDir()}
		f.works(released, "first", job("first", "")...)
		finish := f.hold(released, "held")
		f.works(current, "first", job("first", "")...)
		f.inProgress(current, "held")
		require.NoError(t, finish())
		f.works(released, "", "check")
		f.works(current, "held", job("held", "cat")...)
		f.ranOnce("first", "held")
	})

	t.Run("upgrade during a job", func(t *testing.T) {
		f := sharedFile{t, t.TempDir()}
		finish := f.hold(released, "held")
		f.works(current, "new", job("new", "")...)
		t.Log("the release ended with:", finish())
		retry := f.command(current, job("held", "cat")...)
		out, _ := retry.CombinedOutput()
		assert.Contains(t, []int{0, 76}, retry.ProcessState.ExitCode(), "neither replayed nor interrupted: %s", out)
		f.works(current, "new", job("new", "")...)
		f.ranOnce("held", "new")
	})
}
