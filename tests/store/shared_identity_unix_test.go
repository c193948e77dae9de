//go:build unix

package store_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/tests/internal/hook"
)

// TestSharerNoticesAReplacedFile replaces a file with one that lacks a cached key. Time stands still unless a case lets it pass.
func TestSharerNoticesAReplacedFile(t *testing.T) {
	t.Parallel()
	requireGone := func(t *testing.T, s idem.Store) {
		t.Helper()
		_, err := s.Get(t.Context(), faultKey("old"))
		require.ErrorIs(t, err, idem.ErrNotFound)
	}
	tests := map[string]func(t *testing.T, s idem.Store, path, other string){
		"a lookup, after the interval": func(t *testing.T, s idem.Store, path, other string) {
			require.NoError(t, os.Rename(other, path))
			time.Sleep(boltfile.IdentityInterval)
			requireGone(t, s)
		},
		"a lookup, once a restore has returned": func(t *testing.T, s idem.Store, path, other string) {
			_, err := backup.Restore{From: other, To: path}.Run(t.Context())
			require.NoError(t, err)
			requireGone(t, s)
		},
		"a scan, immediately": func(t *testing.T, s idem.Store, path, other string) {
			require.NoError(t, os.Rename(other, path))
			requireIDs(t, s, "other")
		},
		"a write, immediately": func(t *testing.T, s idem.Store, path, other string) {
			require.NoError(t, os.Rename(other, path))
			createIDs(t, s, "new")
			requireIDs(t, openSharer(t, path, idem.BoltConfig{}), "new", "other")
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := hook.MemoryDir(t)
			synctest.Test(t, func(t *testing.T) {
				path, other := filepath.Join(dir, "idem.db"), filepath.Join(dir, "other.db")
				prepared := openSharer(t, other, idem.BoltConfig{})
				createIDs(t, prepared, "other")
				require.NoError(t, prepared.Close())

				s := openSharer(t, path, idem.BoltConfig{})
				createIDs(t, s, "old")
				_, err := s.Get(t.Context(), faultKey("old"))
				require.NoError(t, err)
				test(t, s, path, other)
			})
		})
	}
}
