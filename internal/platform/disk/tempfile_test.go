package disk_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/disk"
)

func requireEmpty(t *testing.T, dir string) {
	t.Helper()
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestCloseLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	files := make(map[string]*os.File)
	for _, content := range []string{"first", "second"} {
		f, err := disk.CreateUnlinked(dir, "test-")
		require.NoError(t, err)
		_, err = f.WriteString(content)
		require.NoError(t, err)
		files[content] = f
	}
	for content, f := range files {
		got, err := io.ReadAll(io.NewSectionReader(f, 0, 100))
		require.NoError(t, err)
		require.Equal(t, content, string(got))
		_, err = os.ReadFile(f.Name())
		require.Error(t, err, "the content is private")
		require.NoError(t, f.Truncate(0))
		require.NoError(t, f.Close())
	}
	requireEmpty(t, dir)
}

func TestKillLeavesNothing(t *testing.T) {
	const childDir = "IDEM_TEST_TEMPFILE_DIR"
	if dir := os.Getenv(childDir); dir != "" {
		f, err := disk.CreateUnlinked(dir, "test-")
		require.NoError(t, err)
		fmt.Println("created")
		_, _ = io.Copy(f, os.Stdin) // blocks until the kill
		return
	}
	dir := t.TempDir()
	self, err := os.Executable()
	require.NoError(t, err)
	child := exec.CommandContext(t.Context(), self, "-test.run=^TestKillLeavesNothing$")
	child.Env = append(os.Environ(), childDir+"="+dir)
	_, err = child.StdinPipe()
	require.NoError(t, err)
	out, err := child.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, child.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "created\n", line)
	require.NoError(t, child.Process.Kill())
	require.Error(t, child.Wait())
	requireEmpty(t, dir)
}

func TestDefaultDirectory(t *testing.T) {
	f, err := disk.CreateUnlinked("", "test-")
	require.NoError(t, err)
	require.NoError(t, f.Close())
	require.True(t, strings.HasPrefix(filepath.Clean(f.Name()), filepath.Join(os.TempDir(), "test-")), f.Name())
}

// The proxy distinguishes a failure of its disk from a failure of the client by the error's type.
func TestMissingDirectory(t *testing.T) {
	_, err := disk.CreateUnlinked(filepath.Join(t.TempDir(), "missing"), "test-")
	require.ErrorIs(t, err, os.ErrNotExist)
	require.ErrorAs(t, err, new(*os.PathError))
}
