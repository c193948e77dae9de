package dbserver

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// PostgresSocketName is the name of the socket in a PostgreSQL server's directory.
const PostgresSocketName = ".s.PGSQL.5432"

// PostgresAddress returns the superuser's connection string for the server in dir.
func PostgresAddress(dir string) string { return "host=" + dir + " user=idem dbname=postgres" }

// InitPostgres creates a database cluster in dir. The superuser needs the password, unless it is empty.
func InitPostgres(dir, password string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	auth := []string{"-A", "trust"}
	if password != "" {
		auth = []string{"-A", "password", "--pwfile", "password"}
		if err := os.WriteFile(filepath.Join(dir, "password"), []byte(password), 0o600); err != nil {
			return err
		}
	}
	return createData(dir, "initdb", append(auth, "-U", "idem", "-E", "UTF8", "--locale", "C")...)
}

// InitStandby creates in dir a standby of the server that runs in the directory primary. Its application_name is "standby".
func InitStandby(dir, primary string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return createData(dir, "pg_basebackup", "-d", PostgresAddress(primary)+" application_name=standby", "--write-recovery-conf", "--checkpoint=fast")
}

func createData(dir, program string, args ...string) error {
	cmd := PostgresProgram(program, append(args, "-D", "data", "--no-sync")...)
	if err := errors.Join(cmd.Err, Disown(dir)); err != nil {
		return err
	}
	if out, err := Unprivileged(cmd, dir).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

// Postgres returns the server for a directory from InitPostgres or InitStandby. Settings have the form "name=value"; all others keep
// PostgreSQL's defaults.
func Postgres(dir string, settings ...string) *Server {
	s := &Server{Dir: dir}
	for _, setting := range settings {
		s.Args = append(s.Args, "-c", setting)
	}
	s.command = func() *exec.Cmd {
		return Unprivileged(PostgresProgram("postgres", "-D", "data", "-k", dir, "-c", "listen_addresses="), dir)
	}
	// Like pg_ctl, this reads the status from the lock file. The process ID exposes a file that a killed server left behind.
	s.ready = func() bool {
		const pidLine, statusLine = 0, 7
		file, _ := os.ReadFile(filepath.Join(dir, "data", "postmaster.pid")) // missing at first
		lines := strings.Split(string(file), "\n")
		return len(lines) > statusLine && lines[pidLine] == strconv.Itoa(s.Pid()) && strings.TrimSpace(lines[statusLine]) == "ready"
	}
	return s
}

// PostgresProgram returns a command for a program such as psql. Without IDEM_SERVERS, it prefers Debian's newest version to PATH.
func PostgresProgram(name string, args ...string) *exec.Cmd {
	if dir := os.Getenv("IDEM_SERVERS"); dir != "" {
		return command("postgresql", []string{filepath.Join(dir, name)}, args...)
	}
	installed, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name) // the pattern is valid
	slices.Reverse(installed)
	return command("postgresql", append(installed, name), args...)
}
