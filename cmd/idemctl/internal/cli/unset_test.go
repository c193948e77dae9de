package cli

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// TestUnsetVariables gives every flag of every destructive command an unset variable, quoted and unquoted.
func TestUnsetVariables(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("XDG_STATE_HOME", dir)
	t.Setenv("IDEM_ADDR", "")
	operands := map[string]string{
		"purge": "--older-than 1s --yes", "resolve": "a/b --retry --reason checked", "import": "-", "restore": "backup.db",
		"extend": "--older-than 1s --retention 1d --yes", "reset-journal": "--yes", "reset-clock": "--yes", "outbox drop": "id --yes", "outbox retry": "id",
	}
	for _, name := range destructive() {
		valid := strings.Fields(name + " " + operands[name])
		rejected := func(want string, args ...string) {
			var errOut strings.Builder
			args = slices.Concat(valid, args)
			code := Run(t.Context(), args, strings.NewReader(""), io.Discard, &errOut, os.Getenv)
			require.Equal(t, app.ExitUsage, code, "%q: %s", args, &errOut)
			require.Contains(t, errOut.String(), want, "%q", args)
		}
		t.Setenv("IDEM_DB", "")
		rejected("IDEM_DB is set but empty")

		t.Setenv("IDEM_DB", filepath.Join(dir, "idem.db"))
		cmd, _, err := newRootCommand(&app.App{}).Find(strings.Fields(name))
		require.NoError(t, err)
		require.NoError(t, cmd.ParseFlags(nil)) // adds the global flags
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			flag := "--" + f.Name
			if !mayBeEmpty(flag) {
				rejected(flag, flag+"=")
			}
			if f.NoOptDefVal != "" {
				return
			}
			if !mayBeEmpty(flag) {
				rejected(flag, flag, "")
			}
			rejected(flag, flag)
			for _, next := range []string{"--quiet", "-q", "-qojson", "--time=iso", "--"} {
				rejected(flag, flag, next)
			}
		})
	}
}
