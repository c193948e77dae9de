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

func (f sharedFile) ranOnce(keys ...string) {
	ran, err := os.ReadFile(filepath.Join(f.dir, "ran"))
	require.NoError(f, err)
	require.ElementsMatch(f, keys, strings.Fields(string(ran)))
}

// A release on the same file must never miss a record that is only in the shared journal, or discard that journal.
func TestReleaseOnSharedFile(t *testing.T) {
	build := func(tree string) string {
		binary := filepath.Join(t.TempDir(), "idemctl")
		_, err := output(tree, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, "./cmd/idemctl")
		require.NoError(t, err)
		return binary
	}
	tree, err := unpackRelease("../..", "ad5e184")
	require.NoError(t, err)
	released, current := build(tree), build("../..")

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
		duplicate := f.command(current, slices.Replace(job("held", "cat"), 4, 5, "0")...)
		out, _ := duplicate.CombinedOutput()
		assert.Equal(t, 75, duplicate.ProcessState.ExitCode(), "not in progress: %s", out)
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
