package boltfile

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/storage"
)

func TestMarkerFarFromLostHeaders(t *testing.T) {
	t.Parallel()
	marker := []byte("marker")
	numbered := make([]byte, 3*headBytes)
	binary.NativeEndian.PutUint64(numbered[5*4096:], 5)
	for name, c := range map[string]struct {
		file, marker []byte
		want         error
	}{
		"pages":     {numbered, marker, storage.ErrCorrupt},
		"zeros":     {make([]byte, 3*headBytes), marker, storage.ErrCorrupt},
		"no marker": {bytes.Clone(numbered), nil, storage.ErrNotIdem},
		"text":      {bytes.Repeat([]byte("abc"), headBytes), marker, storage.ErrNotIdem},
	} {
		path := filepath.Join(t.TempDir(), "file")
		copy(c.file[2*headBytes-3:], c.marker)
		require.NoError(t, os.WriteFile(path, c.file, 0o600))
		require.ErrorIs(t, inspect(path, marker), c.want, name)
	}
}
