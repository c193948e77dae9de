//go:build linux

// Package manual_test executes the "Start here" pages of the manual, the guides, Deploying, and the
// references of jobs and the library. Each page is one bash session in a new directory, without a
// terminal, and each of its fenced blocks is one of these:
//
//   - sh: commands. Each must exit with 0, unless its last line ends with the comment "# exit status N".
//   - text, as the next block after sh: lines that the block prints on either stream, in this order. Other lines may lie between
//     them, runs of blanks are equal, and "…" matches any text within a line.
//   - Any other language: a whole file, whose first line is a comment with its relative path. A later command must run it.
//
// The quick start begins in a copy of the working tree and installs idemctl. The other pages have idemctl in PATH, and those with
// Go files begin in a module "hello" that requires idem. A free port replaces 8080.
//
// Of Edge devices, only the section "Forwarding events" is executed. The blocks of Backup and
// Recovery that change a store, and the repairs of Recipes, also run against a store with one of everything; see procedures.
package manual_test

import (
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// optionalProgram matches a call of a program that a machine with only Go may lack.
var optionalProgram = regexp.MustCompile(`(?m)(?:^ *|[|;&] |\$\(|-- )(curl|jq|python3|systemd-analyze) `)

func TestPages(t *testing.T) {
	needs.Time(t)
	needs.Programs(t, "go", "bash")
	t.Parallel()
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	built := t.TempDir()
	goCommand(t, root, "build", "-o", built, "./cmd/idemctl")

	t.Run("last success", func(t *testing.T) { testLastSuccess(t, root, built) })
	t.Run("list after a crash", func(t *testing.T) { testListAfterCrash(t, root) })
	t.Run("job beside a backup", func(t *testing.T) { testJobBesideBackup(t, root, built) })
	t.Run("the README's service", func(t *testing.T) { testReadmeService(t, root) })
	t.Run("procedures", func(t *testing.T) { testProcedures(t, root, built) })
	t.Run("merge into another store", func(t *testing.T) { testMergeIntoAnotherStore(t, root, built) })
	t.Run("forwarding events", func(t *testing.T) { testForwarding(t, root, built) })
	for _, name := range []string{"quickstart", "library", "choosing", "library-reference", "jobs", "jobs-reference", "recipes", "inspecting", "concepts", "recovery", "deploying"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := "docs/" + name + ".md"
			text, err := os.ReadFile(filepath.Join(root, file))
			require.NoError(t, err)
			page := regexp.MustCompile(`\b8080\b`).ReplaceAllString(string(text), freePort(t))
			for _, call := range optionalProgram.FindAllStringSubmatch(page, -1) {
				needs.Programs(t, call[1])
			}

			dir, bin, gobin := t.TempDir(), built, t.TempDir()
			switch {
			case name == "quickstart":
				dir, bin = filepath.Join(dir, "idem"), gobin
				clone(t, root, dir)
			case strings.Contains(page, "\n```go\n"):
				helloModule(t, root, dir)
			}
			err = execute(t, page, dir, []string{
				"PATH=" + bin + ":" + os.Getenv("PATH"),
				"GOBIN=" + gobin,
				"TMPDIR=" + t.TempDir(),
				"XDG_STATE_HOME=" + t.TempDir(), // holds the default store
				"GOSUMDB=off",                   // a new module would look up the checksums of cached modules
			})
			if err != nil {
				t.Fatalf("%s:%v", file, err)
			}
		})
	}
}

func testReadmeService(t *testing.T, root string) {
	needs.Programs(t, "curl")
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(root, "README.md"))
	require.NoError(t, err)
	section := regexp.MustCompile(`(?s)\n## Protect an HTTP handler\n.*?\n## `).FindString(string(text))
	require.Contains(t, section, "Idempotency-Status: replayed")
	page := strings.NewReplacer("```go\n", "```go\n// main.go\n", "8080", freePort(t)).Replace(section)
	dir := t.TempDir()
	helloModule(t, root, dir)
	require.NoError(t, execute(t, page, dir, []string{"GOSUMDB=off"}))
}

// testLastSuccess runs the recipes' check after a failed and a successful backup. The page itself runs no backup.
func testLastSuccess(t *testing.T, root, bin string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs/recipes.md"))
	require.NoError(t, err)
	check := regexp.MustCompile(`idemctl .*--since 26h[^#\n]*`).FindString(string(text))
	require.NotEmpty(t, check)
	const backup, fails = "idemctl run --key backup --once-per day -- ", " # exit status 1"
	page := strings.Join([]string{
		"```sh",
		backup + "false" + fails,
		check + fails,
		"echo backup | idemctl each --scope update --once-per day -- true {}", // another job's item
		check + fails,
		backup + "true",
		check,
		strings.Replace(check, "26h", "1us", 1) + fails,
		"```",
	}, "\n")
	require.NoError(t, execute(t, page, t.TempDir(), []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "IDEM_DB=jobs.db"}))
}

// testListAfterCrash has the reference's feed program die while it posts an entry.
func testListAfterCrash(t *testing.T, root string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs/library-reference.md"))
	require.NoError(t, err)
	program := regexp.MustCompile("(?s)```go\n// feed/main.go.*?```").FindString(string(text))
	const post = `return fmt.Println("posted", url)`
	require.Contains(t, program, post)
	page := strings.Join([]string{
		strings.Replace(program, post, "os.Exit(9); "+post, 1),
		"```sh", "go build -o bin/ ./feed", "bin/feed post entry # exit status 9", "bin/feed list", "```",
		"```text", "interrupted entry", "```",
	}, "\n")
	dir := t.TempDir()
	helloModule(t, root, dir)
	require.NoError(t, execute(t, page, dir, []string{"GOSUMDB=off"}))
}

// TestFaultsAreDetected shows that a page cannot pass by accident.
func TestFaultsAreDetected(t *testing.T) {
	needs.Programs(t, "bash")
	t.Parallel()
	fenced := func(language, text string) string { return "```" + language + "\n" + text + "\n```\n" }
	for name, c := range map[string]struct{ page, want string }{
		"no fault": {
			fenced("ini", "# etc/a.ini\nsize  =  12") +
				fenced("sh", "cd etc\ncat <<END |\nfirst\nEND\n  cat - \\\n  a.ini >&2\n(exit 3) # exit status 3\necho $?") +
				fenced("text", "first\nsize = …\n3"),
			"",
		},
		"wrong output":          {fenced("sh", "echo one two") + fenced("text", "one"), "5: the output lacks this line, or has it earlier:\none\noutput:\none two"},
		"wrong order":           {fenced("sh", "echo a; echo b") + fenced("text", "b\na"), "6: the output lacks"},
		"another block's line":  {fenced("sh", "echo a") + fenced("sh", "true") + fenced("text", "a"), "8: the output lacks"},
		"failure":               {fenced("sh", "true\necho why; false\ntrue"), "3: exit status 1, want 0:\necho why; false\noutput:\nwhy"},
		"unexpected success":    {fenced("sh", "true # exit status 76"), "2: exit status 0, want 76"},
		"early exit":            {fenced("sh", "exit\ntrue"), "2: the shell exited"},
		"incomplete command":    {fenced("sh", "true\necho 'a"), "3: bash cannot parse"},
		"unknown block":         {fenced("console", "$ true"), "1: unknown block"},
		"indented block":        {"- item\n  " + fenced("sh", "true"), "2: unknown block"},
		"output of nothing":     {fenced("text", "a"), "1: unknown block"},
		"file outside":          {fenced("ini", "# ../a.ini") + fenced("sh", "cat ../a.ini"), "1: unknown block"},
		"file that nothing ran": {fenced("go", "// a/main.go") + fenced("sh", "go run ./b"), "1: no later command runs a/main.go"},
		"test that nothing ran": {fenced("go", "// a/a_test.go") + fenced("sh", "go run ./a"), "1: no later command runs a/a_test.go"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := execute(t, c.page, t.TempDir(), nil)
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}

// clone copies the working tree without what a fresh clone lacks, and without the tests, so that no page can run this one.
func clone(t *testing.T, root, dir string) {
	t.Helper()
	omitted := []string{".git", "dist", "node_modules", "testdata", "tests"}
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(omitted, entry.Name()):
			return fs.SkipDir
		case entry.IsDir():
			return os.Mkdir(filepath.Join(dir, file), 0o700)
		case entry.Type().IsRegular() && !strings.Contains(entry.Name(), ".db"):
			return copyFile(file, root, dir)
		}
		return nil
	}))
}

// helloModule creates the quick start's module. It takes idem's requirements and checksums, so it needs no go mod tidy.
func helloModule(t *testing.T, root, dir string) {
	t.Helper()
	require.NoError(t, copyFile("go.mod", root, dir))
	require.NoError(t, copyFile("go.sum", root, dir))
	const idem = "github.com/idembolt/idem"
	goCommand(t, dir, "mod", "edit", "-module=hello", "-require="+idem+"@v0.0.0-00010101000000-000000000000", "-replace="+idem+"="+root)
}

func copyFile(file, from, to string) error {
	data, err := os.ReadFile(filepath.Join(from, file))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(to, file), data, 0o600)
}

func goCommand(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func freePort(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { require.NoError(t, listener.Close()) }()
	_, port, err := net.SplitHostPort(listener.Addr().String())
	require.NoError(t, err)
	return port
}
