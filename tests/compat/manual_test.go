//go:build unix

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func lines(found []difference) (texts []string) {
	for _, d := range found {
		texts = append(texts, d.String())
	}
	return texts
}

func TestEachProgramDiffersAlone(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "go.mod"), "module m.test\ngo 1.25")
	write(t, filepath.Join(root, "m.go"), `package m; func Size() int { return 2 }; func Fail() { panic("no") }`)
	programs, err := findPrograms(fstest.MapFS{
		"docs/page.md": {Data: []byte("Text\n```go\npackage main\nimport \"m.test\"\nfunc main() { m.Lost() }\n```\n")},
		"example_test.go": {Data: []byte(`package m_test
			import ("fmt"; "m.test")` + `
func Example_changed() { fmt.Println(m.Size())
	// Output: 1
}
func Example_panics() { m.Fail()
	// Output:
}
func Example_removed() { m.Gone() }
func Example_same() { fmt.Println(m.Size()); fmt.Println(1)
	// Unordered output:
	// 1
	// 2
}
func Example_withoutOutput() { m.Fail() }
`)},
	})
	require.NoError(t, err)
	require.Len(t, programs, 6)
	found, err := runPrograms(t.Context(), root, programs, t.TempDir())
	require.NoError(t, err)
	require.ElementsMatch(t, []string{
		"docs/page.md:2 :: does not compile: undefined: m.Lost",
		"Example_changed :: prints 2",
		"Example_panics :: ends with exit status 2",
		"Example_removed :: does not compile: undefined: m.Gone",
	}, lines(found))
}

func TestEachBlockDiffersAlone(t *testing.T) {
	baseline := t.TempDir()
	write(t, filepath.Join(baseline, "page.md"), "\n"+
		"```sh\nfalse\necho b\n```\n```text\na\nb\n```\n"+
		"```sh\nuntil true; do sleep 1; done\n```\n"+
		"```sh\ntrue # exit status 3\n```\n")
	found, err := page{file: "page.md"}.run(t.Context(), "", baseline, t.TempDir())
	require.NoError(t, err)
	require.Equal(t, []string{
		"page.md:2 :: line 3 exits with 1, line 7 is not printed",
		"page.md:13 :: line 14 exits with 0",
	}, lines(found))

	write(t, filepath.Join(baseline, "page.md"), "\n```sh\nexit\n```\n")
	_, err = page{file: "page.md"}.run(t.Context(), "", baseline, t.TempDir())
	require.ErrorContains(t, err, "the shell exited", "no line may accept the loss of the remaining blocks")
}

func TestEveryExampleOfTheBaselineIsFound(t *testing.T) {
	baseline, err := unpackBaseline("../..")
	require.NoError(t, err)
	programs, err := findPrograms(os.DirFS(baseline))
	require.NoError(t, err)
	declared, err := output(baseline, "grep", "-rh", "--include=*_test.go", "--exclude-dir=internal", "--exclude-dir=tests", "^func Example")
	require.NoError(t, err)
	examples := slices.DeleteFunc(programs, func(p program) bool { return strings.Contains(p.name, ".md:") })
	require.Equal(t, strings.Count(string(declared), "\n"), len(examples))
}
