package needs

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReachableTemp(t *testing.T) {
	Root(t)
	open, private := SocketDir(t), SocketDir(t)
	inside, link := filepath.Join(private, "inside"), filepath.Join(open, "link")
	require.NoError(t, os.Chmod(open, 0o755))
	require.NoError(t, os.Mkdir(inside, 0o755))
	require.NoError(t, os.Symlink(inside, link))
	for dir, want := range map[string]string{open: open, private: "/tmp", inside: "/tmp", link: "/tmp"} {
		t.Setenv("TMPDIR", dir)
		require.Equal(t, want, ReachableTemp(), dir)
	}
}

func TestReachableTempNeedsNoQuotes(t *testing.T) {
	open := SocketDir(t)
	require.NoError(t, os.Chmod(open, 0o755))
	for _, name := range []string{"a b", "a,b", "a&b", "a%b"} {
		dir := filepath.Join(open, name)
		require.NoError(t, os.Mkdir(dir, 0o755))
		t.Setenv("TMPDIR", dir)
		require.Equal(t, "/tmp", ReachableTemp(), name)
	}
}
