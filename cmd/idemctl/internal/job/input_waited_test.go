package job

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// A call that has waited runs on the present content, so its record must not stand for the earlier one.
func TestInputThatChangesBeforeTheCommandStarts(t *testing.T) {
	for content, changed := range map[string]bool{"one": false, "two": true, "another": true} {
		path := filepath.Join(t.TempDir(), "input")
		require.NoError(t, os.WriteFile(path, []byte("one"), 0o600))
		in, err := InputMemory{}.Read(&app.App{}, path)
		require.NoError(t, err)

		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		require.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(time.Minute)))
		call := &Call{watched: watchFiles([]Input{in})}
		require.Equal(t, changed, call.inputChanged(), content)
	}
}
