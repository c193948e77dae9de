package dbserver

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// MariaDBAddress returns the superuser's go-sql-driver/mysql address for a database of the server in dir.
func MariaDBAddress(dir, database string) string {
	return "root@unix(" + mariaDBSocket(dir) + ")/" + database
}

func mariaDBSocket(dir string) string { return filepath.Join(dir, "mariadb.sock") }

// mariaDBArgs keeps the server away from the system's configuration and directories, and its files small.
func mariaDBArgs(dir string, more ...string) []string {
	return slices.Concat([]string{"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--tmpdir=" + dir, "--innodb-log-file-size=16M"}, more)
}

// InitMariaDB creates a server's data in dir. The superuser has no password.
func InitMariaDB(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	cmd := mariaDBProgram("mariadb-install-db", mariaDBArgs(dir, "--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve")...)
	if err := errors.Join(cmd.Err, Disown(dir)); err != nil {
		return err
	}
	if out, err := Unprivileged(cmd, dir).CombinedOutput(); err != nil {
		return fmt.Errorf("mariadb-install-db: %w: %s", err, out)
	}
	return nil
}

// MariaDB returns the server for a directory from InitMariaDB.
func MariaDB(dir string) *Server {
	return &Server{
		Dir: dir,
		command: func() *exec.Cmd {
			return Unprivileged(mariaDBProgram("mariadbd", mariaDBArgs(dir, "--skip-networking", "--socket="+mariaDBSocket(dir))...), dir)
		},
		ready: func() bool { return greets(mariaDBSocket(dir)) },
		stop:  syscall.SIGTERM, // mariadbd ignores an interrupt
	}
}

// greets reports whether the server sends its handshake.
func greets(socket string) bool {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Second)) // the read reports a broken connection
	_, err = conn.Read(make([]byte, 1))
	return err == nil
}

// mariaDBProgram always uses the system's version. Debian installs the server outside an ordinary user's PATH.
func mariaDBProgram(name string, args ...string) *exec.Cmd {
	return command("mariadb-server", []string{"/usr/sbin/" + name, name}, args...)
}
