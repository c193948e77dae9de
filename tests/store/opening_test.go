package store_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// A job that has finished must not wait an hour for a backup, only to save its counts.
func TestCloseHasNoPatience(t *testing.T) {
	t.Parallel()
	for _, keepOpen := range []bool{false, true} {
		path, asked := filepath.Join(t.TempDir(), "idem.db"), false
		c := idem.BoltConfig{LockTimeout: -1, KeepOpen: keepOpen}
		idem.Internal.Opening(&c).Patience = func(time.Duration) bool { asked = true; return false }
		s, err := idem.OpenTransient(t.Context(), path, c)
		require.NoError(t, err)
		key := idem.Key{Scope: "job", ID: "1"}
		s.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: key})
		openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{}))

		asked = false
		require.NoError(t, s.Close())
		require.False(t, asked)
		require.ErrorIs(t, s.Delete(t.Context(), key, 1), idem.ErrLocked)
		require.True(t, asked)
	}
}
