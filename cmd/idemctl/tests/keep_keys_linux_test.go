package tests

import (
	"os"
	"path/filepath"
	"strings"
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
			path := filepath.Join(s.dir, "idem.db")
			g, err := open(path)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			erasetest.Check(t, erasetest.Access{Guard: g, Path: path, Run: func(args ...string) (int, string) {
				code, out, errOut := s.run(args...)
				return code, out + errOut
			}})
		})
	}
}

// TestKilledErasure kills an erasing purge later and later, until one comes to its end. No kill
// loses another record, and the last call leaves neither a chunk nor a byte of the results.
func TestKilledErasure(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for args, kept := range map[string]string{
		"--keep-keys --scope http": "http,run",
		"--contains http/":         "run",
	} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			const count, text = 150, "12 Harbour Road"
			s := newShop(t)
			s.storeChunked(kind.HTTP, count)
			s.storeChunked(kind.Run, count/10)
			path := filepath.Join(s.dir, "idem.db")
			storeResult(t, path, idem.Key{Scope: kind.HTTP, ID: "text"}, text)
			list := []string{"ls", "--kind", kept, "--state", "completed", "--limit", "0", "-o", "name"}
			keys, others := s.exits(0, list...), s.chunksOf(kind.Run)
			for after := time.Millisecond; ; after += after / 2 {
				c := s.start(strings.Fields("purge --yes " + args)...)
				timer := time.AfterFunc(after, func() { _ = c.Process.Kill() })
				code, _ := c.end(t)
				timer.Stop()
				require.Equal(t, keys, s.exits(0, list...))
				if code == 0 {
					break
				}
				require.Equal(t, -1, code, "%s", c.err)
			}
			require.Len(t, s.chunkOwners(), others)
			require.Equal(t, others, s.chunksOf(kind.Run))
			file, err := os.ReadFile(path)
			require.NoError(t, err)
			require.False(t, strings.Contains(string(file), text), "the result remains")
			s.exits(0, "check")
		})
	}
}

func storeResult(t *testing.T, path string, key idem.Key, text string) {
	t.Helper()
	store, err := idem.OpenBoltStore(t.Context(), path, idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(t, err)
	now := store.Now()
	_, err = store.Create(t.Context(), idem.Record{
		Key: key, Kind: kind.Func, State: idem.Completed, Value: []byte(text),
		CreatedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	})
	require.NoError(t, err)
	require.NoError(t, store.Close())
}

// chunksOf counts the chunks of the records of a kind.
func (s *shop) chunksOf(name string) int {
	return strings.Count(s.exits(0, "ls", "--kind", name+".chunk", "--limit", "0", "-o", "name"), "\n")
}
