//go:build linux

// Package manual_test executes the "Start here" pages of the manual, the guides, Deploying, and the
// references of jobs, files and the library, each in a new directory. Package pages has the rules
// for their fenced blocks.
//
// A page that installs idemctl begins in a copy of the working tree. The other pages have idemctl in PATH, and those with
// Go files begin in a module "hello" that requires idem. A free port replaces 8080.
//
// Of Edge devices, only the section "Forwarding events" is executed. The blocks of Backup and
// Recovery that change a store, and the repairs of Recipes, also run against a store with one of everything; see procedures.
package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/manual/pages"
)

// optionalProgram matches a call of a program that a machine with only Go may lack.
var optionalProgram = regexp.MustCompile(`(?m)(?:^ *|[|;&] |\$\(|-- )(curl|jq|python3|systemd-analyze) `)

func TestPages(t *testing.T) {
	needs.Markdown(t)
	needs.Time(t)
	needs.Programs(t, "go", "bash")
	t.Parallel()
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	built := t.TempDir()
	goCommand(t, root, "build", "-o", built, "./cmd/idemctl")

	t.Run("last success", func(t *testing.T) { testLastSuccess(t, root, built) })
	t.Run("modes of the feed", func(t *testing.T) { testFeedModes(t, root) })
	t.Run("list after a crash", func(t *testing.T) { testListAfterCrash(t, root) })
	t.Run("job beside a backup", func(t *testing.T) { testJobBesideBackup(t, built) })
	t.Run("printed routes", func(t *testing.T) { testPrintedRoutes(t, root, built) })
	t.Run("procedures", func(t *testing.T) { testProcedures(t, root, built) })
	t.Run("merge into another store", func(t *testing.T) { testMergeIntoAnotherStore(t, root, built) })
	t.Run("forwarding events", func(t *testing.T) { testForwarding(t, root, built) })
	for _, name := range []string{"quickstart", "library", "choosing", "jobs", "jobs-reference", "files", "recipes", "inspecting", "recovery", "deploying"} {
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
			case strings.Contains(page, "\ngo install ./cmd/idemctl\n"):
				dir, bin = filepath.Join(dir, "idem"), gobin
				require.NoError(t, pages.Clone(root, dir))
			case strings.Contains(page, "\n```go\n"), strings.Contains(page, "\ngo build "):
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

// testFeedModes runs each mode of examples/feed.
func testFeedModes(t *testing.T, root string) {
	t.Helper()
	page := strings.Join([]string{
		"```sh", "go build -o bin/ github.com/idembolt/idem/examples/feed",
		"bin/feed seed old", "bin/feed dry-run old new", "bin/feed post old new", "```",
		"```text", "skipped old", "would run new", "posted new", "```",
		"```sh", "bin/feed list", "bin/feed forget old", "bin/feed post old new", "```",
		"```text", "completed new", "completed old", "posted old", "```",
	}, "\n")
	dir := t.TempDir()
	helloModule(t, root, dir)
	require.NoError(t, execute(t, page, dir, []string{"GOSUMDB=off"}))
}

// testListAfterCrash has examples/feed die while it posts an entry.
func testListAfterCrash(t *testing.T, root string) {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(root, "examples/feed/main.go"))
	require.NoError(t, err)
	program := "```go\n// feed/main.go\n" + string(source) + "```"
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

// execute runs a page until its first fault, which it returns. Its errors begin with a line number.
func execute(t *testing.T, page, dir string, env []string) error {
	t.Helper()
	return pages.Session{Dir: dir, Env: env}.Check(t.Context(), page)
}

func helloModule(t *testing.T, root, dir string) {
	t.Helper()
	require.NoError(t, pages.HelloModule(t.Context(), root, dir))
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
	port, err := pages.FreePort()
	require.NoError(t, err)
	return port
}
