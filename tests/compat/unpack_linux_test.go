package main

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestConcurrentRunsShareTheBaseline(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	trees := make([]string, 4)
	var runs sync.WaitGroup
	for i := range trees {
		runs.Go(func() {
			var err error
			trees[i], err = unpackBaseline("../..")
			assert.NoError(t, err)
		})
	}
	runs.Wait()
	for _, tree := range trees {
		require.Equal(t, trees[0], tree)
	}
	left, err := os.ReadDir(filepath.Dir(trees[0]))
	require.NoError(t, err)
	require.Len(t, left, 1, "only the tree remains")

	// Another run may be compiling the file.
	inUse, err := os.Open(filepath.Join(trees[0], "go.mod"))
	require.NoError(t, err)
	defer func() { require.NoError(t, inUse.Close()) }()
	_, err = unpackBaseline("../..")
	require.NoError(t, err)
	before, err := inUse.Stat()
	require.NoError(t, err)
	after, err := os.Stat(inUse.Name())
	require.NoError(t, err)
	require.True(t, os.SameFile(before, after), "a later run has replaced the file")
}
