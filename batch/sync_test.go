package batch

import (
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func openFilesWith(opts ...Option) (*files, error) {
	var s settings
	for _, o := range opts {
		o(&s)
	}
	return s.openFiles()
}

func TestBadSyncOptions(t *testing.T) {
	bad := map[string][]Option{
		"both":    {Sync("."), NoSync()},
		"none":    {Sync()},
		"empty":   {Sync(".", "")},
		"missing": {Sync(".", filepath.Join(t.TempDir(), "missing"))},
		"file":    {Sync("sync.go")},
	}
	if runtime.GOOS != "linux" {
		bad["unsupported"] = []Option{Sync(".")}
	}
	for name, opts := range bad {
		_, err := openFilesWith(opts...)
		require.ErrorIs(t, err, idem.ErrInvalidInput, name)
		require.NotContains(t, err.Error(), "--sync", name)
	}
}
