package dbserver

import (
	"os"
	"os/exec"
	"testing"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// NeedPostgres is needs.Programs for PostgreSQL. With IDEM_SERVERS, a missing program is always a failure.
func NeedPostgres(t testing.TB) {
	t.Helper()
	need(t, PostgresProgram("initdb"), PostgresProgram("postgres"))
}

// NeedRedis is NeedPostgres for Redis.
func NeedRedis(t testing.TB) {
	t.Helper()
	need(t, RedisProgram("server"), RedisProgram("cli"))
}

// NeedMariaDB is NeedPostgres for MariaDB.
func NeedMariaDB(t testing.TB) {
	t.Helper()
	need(t, mariaDBProgram("mariadb-install-db"), mariaDBProgram("mariadbd"))
}

func need(t testing.TB, programs ...*exec.Cmd) {
	t.Helper()
	for _, program := range programs {
		switch {
		case program.Err == nil:
		case os.Getenv("IDEM_SERVERS") != "":
			t.Fatal(program.Err)
		default:
			needs.Missing(t, "%v", program.Err)
		}
	}
}

// TempDir is like t.TempDir, but its path is short enough for a socket, and another user can reach it.
func TempDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // the children of a killed server may still be writing
	return dir
}

// Run starts the server, and stops it when the test ends.
func (s *Server) Run(t testing.TB) {
	t.Helper()
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
}
