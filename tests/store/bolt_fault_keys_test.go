package store_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// A flipped bit turns "k55" into "k57", which is still in order. Inserting "k56" must not give "k55" two sound neighbours.
func TestWritesDoNotHideACorruptKey(t *testing.T) {
	t.Parallel()
	ctx, path := t.Context(), faultPath(t)
	s := openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
	for _, id := range []string{"k50", "k55", "k59"} {
		_, err := s.Create(ctx, completed(id, "value"))
		require.NoError(t, err)
	}
	require.NoError(t, s.Close())
	lost := completed("k55", "again")
	stored := string(encodedRecords(t, path)[lost.Key.String()])
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(whole, []byte("k55"+stored), []byte("k57"+stored)), 0o600))

	s = openFault(t, path, idem.BoltConfig{})
	for _, id := range []string{"k56", "k54"} {
		_, err = s.Get(ctx, lost.Key)
		require.ErrorIs(t, err, idem.ErrCorrupt)
		_, err = s.Create(ctx, completed(id, "value"))
		require.NoError(t, err)
	}
	_, err = s.Create(ctx, lost)
	require.ErrorIs(t, err, idem.ErrCorrupt)
}
