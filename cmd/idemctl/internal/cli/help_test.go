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

// TestHelp keeps the help of every command as it is in testdata/help, so that nobody changes it without reading it. UPDATE=1
// writes the files.
func TestHelp(t *testing.T) {
	t.Parallel()
	dir := filepath.Join("testdata", "help")
	if os.Getenv("UPDATE") != "" {
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.MkdirAll(dir, 0o755))
	}
	names := []string{""}
	for name := range commands(newRootCommand(&app.App{})) {
		names = append(names, name)
	}
	for _, name := range names {
		var out, errOut bytes.Buffer
		code := Run(t.Context(), append(strings.Fields(name), "--help"), strings.NewReader(""), &out, &errOut, func(string) string { return "" })
		require.Zero(t, code, errOut.String())
		text, examples, _ := strings.Cut(out.String(), "\nUsage:\n")
		_, flags, _ := strings.Cut(examples, "Flags:\n")
		for line := range strings.Lines(text + flags) {
			require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimRight(line, "\n")), 80, "%s does not fit a terminal: %s", name, line)
		}
		path := filepath.Join(dir, strings.Join(append([]string{"idemctl"}, strings.Fields(name)...), "-")+".txt")
		if os.Getenv("UPDATE") != "" {
			require.NoError(t, os.WriteFile(path, out.Bytes(), 0o644))
		}
		kept, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, string(kept), out.String(), "UPDATE=1 go test ./cmd/idemctl/internal/cli writes it anew")
	}
	kept, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, kept, len(names), "a command has gone")
}

// TestHelpDetails checks that idemctl help shows whatever --help omits, and that --help points to it.
func TestHelpDetails(t *testing.T) {
	t.Parallel()
	show := func(line string) string {
		var out bytes.Buffer
		require.Zero(t, Run(t.Context(), strings.Fields(line), strings.NewReader(""), &out, &out, func(string) string { return "" }), line)
		return out.String()
	}
	for name, cmd := range commands(newRootCommand(&app.App{})) {
		short := show(name + " --help")
		require.Contains(t, show("help "+name), cmd.Long)
		require.NotEqual(t, strings.Contains(short, cmd.Long), strings.Contains(short, "Details: idemctl help "+name+"\n"), name)
		require.NotContains(t, short, "--no-input", name)
	}
	for _, topic := range newTopicCommands() {
		require.Contains(t, show(topic.Name()), topic.Long)
	}
}
