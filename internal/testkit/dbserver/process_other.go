//go:build !unix

package dbserver

import (
	"os"
	"os/exec"
)

// Unprivileged makes cmd run in dir. Only Unix has a root user to avoid.
func Unprivileged(cmd *exec.Cmd, dir string) *exec.Cmd {
	cmd.Dir = dir
	return cmd
}

// Disown has no effect, because Unprivileged keeps the current user.
func Disown(string) error { return nil }

func resume(*os.Process) {}
