package main

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/erasetest"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestErasedKeysOfEveryCaller runs on the servers in idemctl-cluster.
func TestErasedKeysOfEveryCaller(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(string) (*idem.Guard, error){
		"file":   func(path string) (*idem.Guard, error) { return idem.OpenShared(path) },
		"socket": func(path string) (*idem.Guard, error) { return idem.Open(path, admin.Socket(admin.Config{})) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			g, err := open(filepath.Join(s.dir, "idem.db"))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			erasetest.Check(t, erasetest.Access{Guard: g, Run: func(args ...string) (int, string) {
				code, out, errOut := s.run(args...)
				return code, out + errOut
			}})
		})
	}
}

// TestKilledErasure kills an erasure later and later, until one comes to its end. No kill loses a
// key, and the last call leaves no chunk.
func TestKilledErasure(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const count = 300
	s := newShop(t)
	s.storeChunked(kind.HTTP, count)
	keys := s.exits(0, "ls", "--limit", "0", "-o", "name")
	for after := time.Millisecond; ; after += after / 2 {
		c := s.start("purge", "--keep-keys", "--scope", kind.HTTP, "--yes")
		timer := time.AfterFunc(after, func() { _ = c.Process.Kill() })
		code, _ := c.end(t)
		timer.Stop()
		require.Equal(t, keys, s.exits(0, "ls", "--state", "completed", "--limit", "0", "-o", "name"))
		if code == 0 {
			break
		}
		require.Equal(t, -1, code, "%s", c.err)
	}
	require.Empty(t, s.chunkOwners())
	s.exits(0, "check")
}
