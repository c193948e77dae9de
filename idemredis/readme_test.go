package idemredis_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/readme"
)

// TestReadmeProgram runs the program that the README shows, twice, as a user that may do what the README says.
func TestReadmeProgram(t *testing.T) {
	needs.Markdown(t)
	needs.Page(t)
	t.Parallel()
	server := startServer(t)
	_, rest, found := strings.Cut(readme.Text(t), "with an ACL need ")
	require.True(t, found, "README.md does not say what users may do")
	rules := strings.Fields(strings.NewReplacer("`", "", ",", "", " and ", " ", ".", "").Replace(rest))
	answer, err := server.command(append([]string{"ACL", "SETUSER", "payments", "on", ">secret"}, rules...)...)
	require.NoError(t, err)
	require.Equal(t, "OK", answer)

	binary := readme.Program(t)
	for _, want := range []string{"charged false <nil>\n", "charged true <nil>\n"} {
		run := exec.Command(binary)
		run.Env = append(os.Environ(), "REDIS_URL=unix://payments:secret@"+server.socket())
		out, err := run.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Equal(t, want, string(out))
	}
}
