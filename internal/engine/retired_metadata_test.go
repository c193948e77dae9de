package engine

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/writer"
)

// Earlier releases list the keys that expired unresolved in the metadata.
func TestRetiredMetadataIsKeptAndIgnored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		name := []byte("unresolved")
		list := []byte(`{"count":1,"last_at":"2000-01-01T00:00:00Z","latest":[{"key":"pay/1","version":2}]}`)
		s := openScripted(t, Config{})
		require.NoError(t, s.w.Update(writer.Ordinary, func(tx *format.Tx) error {
			tx.Meta.Set(name, list)
			return nil
		}, nil))
		require.NoError(t, s.create("a", Op{}))
		require.Equal(t, "a", s.keysAfterKill())
		_, found := checkAll(t, s.DB)
		require.Empty(t, found)
		require.NoError(t, s.w.Update(writer.Ordinary, func(tx *format.Tx) error {
			require.Equal(t, list, tx.Meta.Get(name))
			return nil
		}, nil))
	})
}
