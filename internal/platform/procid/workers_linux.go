package procid

import (
	"bytes"
	"fmt"
	"os"
)

func marked(mark string) (found Workers) {
	self, _ := os.Readlink(procRoot.path("self"))
	entries, _ := os.ReadDir(string(procRoot)) // without it, none is found
	for _, entry := range entries {
		pid := entry.Name()
		if _, ok := parsePID(pid); !ok || pid == self {
			continue
		}
		if env, _ := os.ReadFile(procRoot.path(pid + "/environ")); bytes.Contains(env, []byte(mark)) {
			name, _ := os.ReadFile(procRoot.path(pid + "/comm"))
			found = append(found, fmt.Sprintf("%s (%s)", pid, bytes.TrimSpace(name)))
		}
	}
	return found
}
