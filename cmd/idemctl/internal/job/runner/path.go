package runner

import (
	"os"
	"os/exec"
	"runtime"
	"strings"
)

// LookPath is exec.LookPath, but without PATH it searches the directories that execvp(3) and thus xargs do. An empty PATH is a PATH.
func LookPath(name string) (string, error) {
	if _, set := os.LookupEnv("PATH"); !set && runtime.GOOS != "windows" && !strings.Contains(name, "/") {
		for _, dir := range []string{"/bin/", "/usr/bin/"} {
			if path, err := exec.LookPath(dir + name); err == nil {
				return path, nil
			}
		}
	}
	return exec.LookPath(name)
}
