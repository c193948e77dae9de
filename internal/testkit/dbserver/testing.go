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

// Run starts the server, and stops it when the test ends.
func (s *Server) Run(t testing.TB) {
	t.Helper()
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
}
