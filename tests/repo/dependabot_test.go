package repo_test

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"
)

func TestDependabotCoversEveryModule(t *testing.T) {
	enterRoot(t)
	text, err := os.ReadFile(".github/dependabot.yml")
	require.NoError(t, err)
	var config struct {
		Updates []struct {
			Ecosystem   string   `yaml:"package-ecosystem"`
			Directories []string `yaml:"directories"`
		} `yaml:"updates"`
	}
	require.NoError(t, yaml.Unmarshal(text, &config))
	require.Equal(t, "gomod", config.Updates[0].Ecosystem)

	require.NoError(t, fs.WalkDir(os.DirFS("."), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "node_modules", "testdata"}, entry.Name()):
			return fs.SkipDir
		case entry.Name() == "go.mod":
			module := path.Join("/", path.Dir(name))
			covered := slices.ContainsFunc(config.Updates[0].Directories, func(pattern string) bool {
				matches, err := path.Match(pattern, module)
				require.NoError(t, err)
				return matches
			})
			require.True(t, covered, "add %s to .github/dependabot.yml", module)
		}
		return nil
	}))
}
