package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// SIGKILL can end a write at a page boundary.
func TestProviderDropsAnIncompleteLine(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "provider.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(`{"id":"m-1","key":"a"}`+"\n"+`{"id":"m-2","ke`), 0o600))
	for range 2 {
		p, err := openProvider(path, 0)
		require.NoError(t, err)
		id, err := p.do(t.Context(), "b", "capture", "o-1", 1)
		require.NoError(t, err)
		require.Equal(t, "m-2", id)
		require.NoError(t, p.close())
	}
}
