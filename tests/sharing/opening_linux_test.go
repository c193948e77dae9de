package sharing_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// The calls are those of a replay by idemctl run.
func TestReplayOpensTheFileOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "idem.db")
	require.NoError(t, must(idem.OpenShared(path)).Close())
	openings := 0
	config := hook.With(idem.BoltConfig{KeepOpen: true}, engine.Hooks{Tap: func(*bolt.DB, *wal.Config) { openings++ }})

	s := must(idem.OpenTransient(t.Context(), path, config))
	_, err := s.Get(t.Context(), idem.Key{Scope: "run", ID: "k"})
	require.ErrorIs(t, err, idem.ErrNotFound)
	require.NoError(t, s.Use(t.Context(), func(*idem.BoltStore) error { return nil }))
	require.NoError(t, s.Close())
	require.Equal(t, 1, openings)
}

func TestOpeningDoesNotWaitForAReader(t *testing.T) {
	path := filepath.Join(t.TempDir(), "idem.db")
	require.NoError(t, must(idem.OpenShared(path)).Close())
	reader := must(idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true}))
	defer func() { require.NoError(t, reader.Close()) }()

	s := must(idem.OpenTransient(t.Context(), path, idem.BoltConfig{KeepOpen: true, LockTimeout: time.Hour}))
	_, err := s.Get(t.Context(), idem.Key{Scope: "run", ID: "k"})
	require.ErrorIs(t, err, idem.ErrNotFound)
	require.NoError(t, s.Close())
}
