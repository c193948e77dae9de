package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// helpOutput returns what a command line that asks for help prints.
func helpOutput(t *testing.T, line string) string {
	t.Helper()
	var out, errOut bytes.Buffer
	code := Run(t.Context(), strings.Fields(line), strings.NewReader(""), &out, &errOut, func(string) string { return "" })
	require.Zero(t, code, "%s: %s", line, &errOut)
	return out.String()
}

// TestHelpLayout compares one command of each shape with testdata/help. UPDATE=1 writes the files. The script help.txtar has the
// root's layout, and docs/cli.md has the text of every command.
func TestHelpLayout(t *testing.T) {
	t.Parallel()
	for name, shape := range map[string]string{
		"version":     "no flags",
		"token issue": "a required flag",
		"outbox ls":   "wrapped flags and a pointer to the details",
	} {
		got := helpOutput(t, name+" --help")
		path := filepath.Join("testdata", "help", "idemctl-"+strings.ReplaceAll(name, " ", "-")+".txt")
		if os.Getenv("UPDATE") != "" {
			require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
		}
		want, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, string(want), got, "help with %s has changed: UPDATE=1 go test ./cmd/idemctl/internal/cli accepts it", shape)
	}
}

// TestHelpWidth checks that the description and the flags of every command fit a terminal.
func TestHelpWidth(t *testing.T) {
	t.Parallel()
	names := []string{""}
	for name := range commands(newRootCommand(&app.App{})) {
		names = append(names, name)
	}
	for _, name := range names {
		text, examples, _ := strings.Cut(helpOutput(t, name+" --help"), "\nUsage:\n")
		_, flags, _ := strings.Cut(examples, "Flags:\n")
		for line := range strings.Lines(text + flags) {
			require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimRight(line, "\n")), 80, "%s does not fit a terminal: %s", name, line)
		}
	}
}

// TestHelpDetails checks that idemctl help shows whatever --help omits, and that --help points to it.
func TestHelpDetails(t *testing.T) {
	t.Parallel()
	for name, cmd := range commands(newRootCommand(&app.App{})) {
		short := helpOutput(t, name+" --help")
		require.Contains(t, helpOutput(t, "help "+name), cmd.Long)
		require.NotEqual(t, strings.Contains(short, cmd.Long), strings.Contains(short, "Details: idemctl help "+name+"\n"), name)
		require.NotContains(t, short, "--no-input", name)
	}
	for _, topic := range newTopicCommands() {
		require.Contains(t, helpOutput(t, topic.Name()), topic.Long)
	}
}
