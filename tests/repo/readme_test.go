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

// TestReadmeProgram runs each program that the README shows, twice. It only builds the service,
// which tests/manual runs.
func TestReadmeProgram(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "go")
	t.Parallel()
	const core = `^completed "sent" 1h0m0s <nil>\n<nil>\n$`
	outputs := [][]string{
		{`^charged under .* false <nil>\n$`, `^charged under .* true <nil>\n$`},
		{`^2 items: 2 completed\n$`, `^2 items: 2 skipped\n$`},
		{},
		{core, core},
	}
	blocks := strings.Split(readme.Text(t), "```go\n")[1:]
	require.Len(t, blocks, len(outputs))
	for i, block := range blocks {
		dir := t.TempDir()
		program, _, _ := strings.Cut(block, "```")
		source, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "main.exe")
		require.NoError(t, os.WriteFile(source, []byte(program), 0o600))
		out, err := exec.Command("go", "build", "-o", binary, source).CombinedOutput()
		require.NoError(t, err, string(out))
		for _, want := range outputs[i] {
			run := exec.Command(binary, "a.jpg", "b.jpg")
			run.Dir = dir
			out, err := run.CombinedOutput()
			require.NoError(t, err, string(out))
			require.Regexp(t, want, string(out))
		}
	}
}

// TestReadmeListsAdapters: each adapter has one line with one link in the README, and begins its own with a program that one
// command runs.
func TestReadmeListsAdapters(t *testing.T) {
	enterRoot(t)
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
