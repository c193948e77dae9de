package idempg_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/readme"
)

// TestReadmeCommand runs the first command of the README, as whoever has just cloned the repository does.
func TestReadmeCommand(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	needs.File(t, "/usr/bin/pg_virtualenv", "postgresql-common")
	t.Parallel()
	command := exec.Command("sh", "-c", readme.Block(t, "sh"))
	command.Dir = ".."
	out, err := command.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "\ncharged false <nil>\n")
}

// TestReadmeProgram runs the program that the README shows: as the owner of the database, and as a role that may do
// what the README says.
func TestReadmeProgram(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	pool := sharedPool(t)
	for _, sql := range []string{"CREATE ROLE payments LOGIN", "CREATE DATABASE readme"} {
		_, err := pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	binary := readme.Program(t)
	run := func(role string) string {
		program := exec.Command(binary)
		program.Env = append(os.Environ(), "DATABASE_URL=host="+shared.server.Dir+" dbname=readme user="+role)
		out, err := program.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	require.Equal(t, "charged false <nil>\n", run("idem"))
	owner, err := pgx.Connect(t.Context(), "host="+shared.server.Dir+" dbname=readme user=idem")
	require.NoError(t, err)
	defer owner.Close(t.Context())
	_, err = owner.Exec(t.Context(), readme.Block(t, "sql"))
	require.NoError(t, err)
	require.Equal(t, "charged true <nil>\n", run("payments"))
}
