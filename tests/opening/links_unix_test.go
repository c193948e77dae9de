//go:build unix

package opening_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestDotDotAfterLink(t *testing.T) {
	for _, w := range ways {
		if slices.Contains(w.traits, file) {
			t.Run(w.name, func(t *testing.T) { checkDotDot(t, w.open) })
		}
	}
}

func checkDotDot(t *testing.T, open opener) {
	t.Helper()
	root, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(root+"/releases/1", 0o700))
	require.NoError(t, os.Symlink("releases/1", root+"/current"))
	runs := 0
	work := func(path string) {
		t.Chdir(root + "/current")
		g, closeAll, err := open(path, idem.BoltConfig{})
		require.NoError(t, err)
		t.Chdir(root) // an open store does not move with the working directory
		_, err = idem.Do(t.Context(), g, key("a"), "input", func(context.Context, *idem.Attempt) (int, error) {
			runs++
			return runs, nil
		})
		require.NoError(t, err)
		require.NoError(t, closeAll())
	}
	found, earlier := root+"/releases/jobs.db", root+"/jobs.db"
	paths := []string{"../jobs.db", root + "/current/../jobs.db"}
	for _, path := range append(paths, found) {
		work(path)
	}
	require.Equal(t, 1, runs)
	require.NoFileExists(t, earlier)

	require.NoError(t, os.Rename(found, earlier))
	t.Chdir(root + "/current")
	for _, path := range paths {
		_, _, err := open(path, idem.BoltConfig{})
		require.ErrorContains(t, err, found)
		require.ErrorContains(t, err, earlier)
	}
	require.NoFileExists(t, found)
}
