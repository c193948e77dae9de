package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStopAndUploadOnlyEdits(t *testing.T) {
	t.Chdir(t.TempDir())
	files := []string{"a", "b", "c"}
	write := func(name, text string) { require.NoError(t, os.WriteFile(name, []byte(text), 0o600)) }
	for _, name := range files {
		write(name, "draft")
	}
	// run returns the files that were sent. The upload of b ends with failure; context.Canceled stands for Ctrl-C.
	run := func(failure error) (sent string) {
		ctx, ctrlC := context.WithCancel(t.Context())
		defer ctrlC()
		err := uploadAll(ctx, "uploads.db", files, func(_ context.Context, f file) (string, error) {
			name := filepath.Base(f.Path)
			if sent += name; name != "b" {
				return "", nil
			}
			if failure == context.Canceled { //nolint:errorlint // identity is meant
				ctrlC()
			}
			return "", failure
		})
		require.ErrorIs(t, err, failure)
		return sent
	}

	require.Equal(t, "ab", run(context.Canceled))
	write("b", "edited after Ctrl-C")
	require.Equal(t, "bc", run(io.ErrClosedPipe))
	require.Equal(t, "b", run(nil))
	require.Empty(t, run(nil))
	write("c", "final")
	require.Equal(t, "c", run(nil))
	*force = true
	require.Equal(t, "ab", run(context.Canceled))
	*force = false
	require.Equal(t, "bc", run(nil))
}
