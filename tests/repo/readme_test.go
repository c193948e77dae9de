package repo_test

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/readme"
)

// readmeGo returns the README's blocks of Go: the whole programs, and the excerpts.
func readmeGo(t *testing.T) (programs, excerpts []string) {
	t.Helper()
	for _, rest := range strings.Split(readme.Text(t), "```go\n")[1:] {
		if block, _, _ := strings.Cut(rest, "```"); strings.HasPrefix(block, "package main\n") {
			programs = append(programs, block)
		} else {
			excerpts = append(excerpts, block)
		}
	}
	return programs, excerpts
}

// TestReadmeProgram runs the README's tool twice, and finds what it prints in the README.
func TestReadmeProgram(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	needs.Programs(t, "go")
	t.Parallel()
	programs, _ := readmeGo(t)
	require.Len(t, programs, 1)
	dir := t.TempDir()
	source, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "main.exe")
	require.NoError(t, os.WriteFile(source, []byte(programs[0]), 0o600))
	out, err := exec.Command("go", "build", "-o", binary, source).CombinedOutput()
	require.NoError(t, err, string(out))
	var printed []byte
	for _, files := range []string{"a.jpg b.jpg", "a.jpg b.jpg c.jpg"} {
		run := exec.Command(binary, strings.Fields(files)...)
		run.Dir = dir
		out, err := run.CombinedOutput()
		require.NoError(t, err, string(out))
		printed = append(printed, out...)
	}
	require.Contains(t, readme.Text(t), "```text\n"+string(printed)+"```\n")
}

// TestReadmeListsAdapters: each adapter has one line with one link in the README, and begins its own with a program that one
// command runs.
func TestReadmeListsAdapters(t *testing.T) {
	enterRoot(t)
	needs.Markdown(t)
	t.Parallel()
	_, list, _ := strings.Cut(readme.Text(t), "\n## Integrations\n")
	list, _, _ = strings.Cut(list, "\n## ")
	adapters, err := filepath.Glob("idem*/README.md")
	require.NoError(t, err)
	require.NotEmpty(t, adapters)
	for _, page := range append(adapters, "clients/js/README.md") {
		name := path.Dir(filepath.ToSlash(page))
		if name == "idemrpc" { // comes with idemgrpc and idemconnect
			continue
		}
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		var lines []string
		for line := range strings.Lines(list) {
			if strings.Contains(line, "("+name+")") {
				lines = append(lines, line)
			}
		}
		require.Len(t, lines, 1, name)
		require.Regexp(t, `^- \[`+name+`\]\(`+name+`\): [^\[]+\n$`, lines[0])
		require.Regexp(t, "```sh\n(.* )?go (run -C "+name+"|-C "+name+" run) \\./example|```sh\ngo run \\./examples/shop ", string(text), page)
	}
}
