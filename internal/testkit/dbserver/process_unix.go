//go:build unix

package dbserver

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// Unprivileged makes cmd run in dir, and as another user if this process is root, which PostgreSQL and PgBouncer reject.
func Unprivileged(cmd *exec.Cmd, dir string) *exec.Cmd {
	account, err := serverAccount()
	cmd.Dir, cmd.SysProcAttr, cmd.Err = dir, &syscall.SysProcAttr{Credential: account}, errors.Join(cmd.Err, err)
	return cmd
}

// Disown gives dir and its contents to the user of Unprivileged.
func Disown(dir string) error {
	account, err := serverAccount()
	if account == nil {
		return err
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(account.Uid), int(account.Gid))
	})
}

// serverAccount returns nil unless this process is root.
func serverAccount() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	account, err := user.Lookup("postgres")
	if err != nil {
		account, err = user.Lookup("nobody")
	}
	if err != nil {
		return nil, err
	}
	uid, uidErr := strconv.ParseUint(account.Uid, 10, 32)
	gid, gidErr := strconv.ParseUint(account.Gid, 10, 32)
	if err := errors.Join(uidErr, gidErr); err != nil {
		return nil, err
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
}

func resume(process *os.Process) { _ = process.Signal(syscall.SIGCONT) }
