package runner

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// LookPath is exec.LookPath, but on Unix it searches like execvp(3) and thus xargs: a relative entry of PATH counts, and without PATH
// there is a default. An empty PATH is a PATH. Windows searches "." without being told to, so it rejects a relative result.
func LookPath(name string) (string, error) {
	if !isSearched(name) {
		return exec.LookPath(name)
	}
	dirs, set := os.LookupEnv("PATH")
	if !set {
		dirs = "/bin:/usr/bin"
	}
	for _, dir := range filepath.SplitList(dirs) {
		path := cmp.Or(dir, ".") + "/" + name // cleaning link/../bin would name another directory
		if _, err := exec.LookPath(path); err == nil {
			return path, nil
		}
	}
	return "", &exec.Error{Name: name, Err: exec.ErrNotFound}
}

// isSearched reports whether the rules of Unix look for a program in PATH.
func isSearched(name string) bool {
	return runtime.GOOS != "windows" && name != "" && !strings.Contains(name, "/")
}

// newCommand is exec.Command with the search of LookPath.
func newCommand(args []string) *exec.Cmd {
	if !isSearched(args[0]) {
		return exec.Command(args[0], args[1:]...)
	}
	path, err := LookPath(args[0])
	return &exec.Cmd{Path: path, Args: args, Err: err}
}
