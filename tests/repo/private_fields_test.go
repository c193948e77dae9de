package repo_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A program's go.mod selects the version of bbolt, whose private fields may change in any release.
func TestEngineDoesNotImportReflect(t *testing.T) {
	enterRoot(t)
	t.Parallel()
	require.NoError(t, filepath.WalkDir("internal/engine", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		source, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, spec := range source.Imports {
			if spec.Path.Value == `"reflect"` {
				t.Errorf("%s imports reflect: use only bbolt's exported API", file)
			}
		}
		return nil
	}))
}
