package store_test

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
)

func TestAppendFillsItsPages(t *testing.T) {
	t.Parallel()
	const commits, values, size = 200, 50, 250
	s, err := idem.OpenBoltStore(t.Context(), filepath.Join(hook.MemoryDir(t), "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	for range commits {
		require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) (err error) {
			for range values {
				err = errors.Join(err, tx.Bucket("queue").Append(make([]byte, size)))
			}
			return err
		}))
	}
	info, err := s.Info(t.Context())
	require.NoError(t, err)
	require.Less(t, info.UsedBytes, int64(commits*values*size*7/4))
}
