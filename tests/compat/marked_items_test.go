//go:build unix

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The newest release skips the items that the working tree has marked as done, and runs the pending ones once.
func TestNewestReleaseFollowsMarks(t *testing.T) {
	released, current := buildNewestRelease(t), buildTree(t, "../..")
	f := sharedFile{t, t.TempDir()}
	batch := func(idemctl, rows string, flags ...string) {
		args := append([]string{"each", "--scope=s", "--format=csv", "--key={id}", "--on-change=rerun"}, flags...)
		cmd := f.command(idemctl, append(args, "--", "sh", "-c", `echo "$0$1" >>ran`, "{id}", "{sum}")...)
		cmd.Stdin = strings.NewReader("id,sum\n" + strings.ReplaceAll(rows, " ", "\n"))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	batch(released, "a,1 b,1")
	batch(current, "b,1", "--mark-pending")
	batch(current, "c,1 d,1", "--mark-done")
	f.works(released, "s/b", "ls", "--state", "retryable")
	f.works(released, "marked as done", "get", "s/c")
	f.works(released, "", "check")
	for range 2 {
		batch(released, "a,1 b,1 c,1 d,2 e,1")
	}
	f.ranOnce("a1", "b1", "b1", "d2", "e1")
}
