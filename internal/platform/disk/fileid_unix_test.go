//go:build unix

package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLinkIsAnotherFile(t *testing.T) {
	t.Parallel()
	file, link := filepath.Join(t.TempDir(), "file"), filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.NoError(t, os.Symlink(file, link))
	a, err := IDAt(file)
	require.NoError(t, err)
	b, err := IDAt(link)
	require.NoError(t, err)
	require.False(t, a.Same(b))
}
