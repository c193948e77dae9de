package onceper

import (
	"os"
	"strings"
)

// bootID identifies the current boot. System containers such as LXC supply their own, which changes when they restart.
func bootID() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id)), err
}
