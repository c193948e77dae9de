package repo_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestChosenTestsExist looks for the tests that the Makefile and CI choose by name: go test
// is content with a name that matches nothing, so one that has changed would end unnoticed.
func TestChosenTestsExist(t *testing.T) {
	enterRoot(t)
	t.Parallel()
	files, err := filepath.Glob("tests/store/*_test.go")
	require.NoError(t, err)
	diskFiles, err := filepath.Glob("internal/platform/disk/*_test.go")
	require.NoError(t, err)
	var tests strings.Builder
	for _, file := range append(files, diskFiles...) {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		tests.Write(source)
	}
	for _, file := range []string{"Makefile", filepath.Join(".ci", "windows")} {
		commands, err := os.ReadFile(file)
		require.NoError(t, err)
		chosen := regexp.MustCompile(`\^(Test|TestScripts\$/\^)\(([\w|]+)\)\$`).FindAllSubmatch(commands, -1)
		require.NotEmpty(t, chosen, file)
		for _, group := range chosen {
			for name := range strings.SplitSeq(string(group[2]), "|") {
				if string(group[1]) == "Test" {
					require.True(t, strings.Contains(tests.String(), "\nfunc Test"+name+"("), "%s runs Test%s, which does not exist", file, name)
				} else {
					require.FileExists(t, filepath.Join("cmd", "idemctl", "tests", "testdata", "script", name+".txtar"), file)
				}
			}
		}
	}
}
