package needs

import (
	"os"
	"testing"
)

// SocketDir is like t.TempDir, but its path is short enough for a Unix socket, and it has no private parent that would keep out
// a server running as another user.
//
// On macOS, a socket's path may have 103 bytes. TMPDIR takes 57 of them once its link is resolved, and this directory takes
// up to 10, which leaves 36 for the caller.
func SocketDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp("", "") // the path of tb.TempDir contains the test's name
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) }) // the children of a killed server may still be writing
	return dir
}
