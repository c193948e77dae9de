// Package repo_test checks the repository itself: its documentation, imports and build commands.
package repo_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

var repository, repositoryErr = filepath.Abs("../..")

// enterRoot begins every test. go test does not see a change of directory in TestMain, so it would
// watch the wrong files, and keep a cached result after a page has changed.
func enterRoot(t *testing.T) {
	t.Helper()
	require.NoError(t, repositoryErr)
	require.NoError(t, os.Chdir(repository))
}
