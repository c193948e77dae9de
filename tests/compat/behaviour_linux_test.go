package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

const otherUserTest = `package idem_test
	import ("os"; "os/exec"; "syscall"; "testing")
	func TestOtherUser(t *testing.T) {
		source, _ := os.Getwd()
		look := exec.Command("ls", "-d", os.TempDir()+"/.", source)
		look.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		if out, err := look.CombinedOutput(); err != nil { t.Fatal(err, string(out)) }
	}`

func TestReleasedTestsBecomeAnotherUser(t *testing.T) {
	needs.Root(t)
	root, release := writeMiniature(t, strings.Clone), writeMiniature(t, strings.Clone)
	write(t, filepath.Join(release, "idem_test.go"), otherUserTest)
	_, err := output(root, "git", "init")
	require.NoError(t, err)
	t.Setenv("TMPDIR", needs.SocketDir(t)) // it is private

	found, err := runReleasedTests(root, "v1", release, everyTest)
	require.NoError(t, err)
	require.Empty(t, found)
}
