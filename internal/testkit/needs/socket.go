package needs

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"
)

// SocketDir is like t.TempDir, but its path is short enough for a Unix socket, and it has no private parent that would keep out
// another user, such as a server. The directory itself is private until the caller changes that.
//
// On macOS, a socket's path may have 103 bytes. TMPDIR takes 57 of them once its link is resolved, and this directory takes
// up to 10, which leaves 36 for the caller.
func SocketDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp(ReachableTemp(), "") // the path of tb.TempDir contains the test's name
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) }) // the children of a killed server may still be writing
	return dir
}

// plainPath matches the absolute paths that connection strings and URLs can contain as they are.
var plainPath = regexp.MustCompile(`^/[\w./-]*$`)

// ReachableTemp is os.TempDir for files that another user must reach. Only root can become another
// user, so it returns /tmp if root's temporary directory is private or lies in a private one.
// On Unix, it also returns /tmp instead of a path that a server's address cannot contain.
func ReachableTemp() string {
	dir := os.TempDir()
	if runtime.GOOS != "windows" && !plainPath.MatchString(dir) {
		return "/tmp"
	}
	if os.Geteuid() != 0 {
		return dir
	}
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil || !isPassable(dir) || !isPassable(resolved) {
		return "/tmp"
	}
	return dir
}

// isPassable reports whether all users may enter dir and each of its parents.
func isPassable(dir string) bool {
	const groupAndOthers = 0o011
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&groupAndOthers != groupAndOthers {
		return false
	}
	return filepath.Dir(dir) == dir || isPassable(filepath.Dir(dir))
}
