package table_test

import (
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/indexing"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

// withSecret is a store with the secret of another.
type withSecret struct {
	idem.Store
	idem.SecretKeeper
}

func TestIndexingHasAnOwner(t *testing.T) {
	t.Parallel()
	transient := func(t *testing.T) (idem.Store, io.Closer) {
		s, err := idem.OpenTransient(t.Context(), filepath.Join(t.TempDir(), "table.db"), idem.BoltConfig{LockTimeout: time.Minute})
		require.NoError(t, err)
		return s, s
	}
	for name, open := range map[string]indexing.Open{
		"memory":    func(*testing.T) (idem.Store, io.Closer) { s := newMemory(); return s, s },
		"bolt":      func(t *testing.T) (idem.Store, io.Closer) { s := openBolt(t); return s, s },
		"transient": transient,
		"shared": func(t *testing.T) (idem.Store, io.Closer) {
			g, err := idem.OpenShared(filepath.Join(t.TempDir(), "table.db"))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			return g.Store(), g
		},
		"tiered": func(t *testing.T) (idem.Store, io.Closer) {
			back, closer := transient(t)
			s, err := tiered.New(newMemory(), back, tiered.Config{})
			require.NoError(t, err)
			return s, closer
		},
		"migrating": func(t *testing.T) (idem.Store, io.Closer) {
			to, closer := transient(t)
			s, err := migrate.Move(t.Context(), withSecret{newMemory(), to.(idem.SecretKeeper)}, to)
			require.NoError(t, err)
			return s, closer
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			indexing.Run(t, open)
		})
	}
}
