package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// shellWord is a word of a shell command, or what ends the command.
var shellWord = regexp.MustCompile(`'[^']*'|"[^"]*"|[|;&<>()\n]|#.*|\\\n|[^\s'"|;&<>()]+`)

// TestCommandsInPages looks up the commands and flags that the documentation shows in blocks of code.
func TestCommandsInPages(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	for _, pattern := range []string{"../README*.md", "*.md", "zh/*.md"} {
		pages, err := filepath.Glob(filepath.Join(docs, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, pages, pattern)
		for _, path := range pages {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			for i, block := range strings.Split(string(text), "\n```") {
				if i%2 == 0 || strings.HasPrefix(block, "text\n") { // prose, or output
					continue
				}
				for _, args := range calls(block) {
					require.Empty(t, unknown(args), "%s: idemctl %s", path, strings.Join(args, " "))
				}
			}
		}
	}
	require.Equal(t, "unknown flag: --kin", unknown([]string{"ls", "--kin", "http"}))
	require.Equal(t, "no such command", unknown([]string{"outbox", "list"}))
}

// calls returns the arguments of each call of idemctl in a block of shell commands.
func calls(block string) [][]string {
	var all [][]string
	inCall := false
	for _, word := range shellWord.FindAllString(block, -1) {
		switch {
		case word == "\\\n":
		case strings.ContainsAny(word[:1], "|;&<>()\n#"):
			inCall = false
		case inCall:
			all[len(all)-1] = append(all[len(all)-1], strings.Trim(word, `'"`))
		case word == "idemctl" || strings.HasSuffix(word, "/idemctl"):
			inCall, all = true, append(all, nil)
		}
	}
	return all
}

// unknown says what idemctl does not take of the arguments of a call, or nothing.
func unknown(args []string) string {
	cmd, rest, err := newRootCommand(&app.App{}).Find(args)
	if err != nil || cmd.HasSubCommands() && len(rest) > 0 {
		return "no such command"
	}
	cmd.InitDefaultHelpFlag()
	if err := cmd.ParseFlags(rest); err != nil {
		return err.Error()
	}
	return ""
}
