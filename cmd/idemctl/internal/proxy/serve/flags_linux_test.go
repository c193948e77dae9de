package serve

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStopWhileReadingTheFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := readFile(ctx, path)
	require.ErrorIs(t, err, context.Canceled)
	require.NoError(t, os.WriteFile(path, nil, 0o600)) // ends the reader
}
