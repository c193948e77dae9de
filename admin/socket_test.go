//go:build unix

package admin_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// serve opens a store with a socket beside it, and returns a client of that.
func serve(t *testing.T, opts ...idem.Option) (*idem.Guard, *admin.Client) {
	t.Helper()
	path := filepath.Join(needs.SocketDir(t), "idem.db")
	g, err := idem.Open(path, append(opts, admin.Socket(admin.Config{}))...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	c, err := admin.Dial(t.Context(), path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return g, c
}

func TestClientIsAStore(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	idemtest.Exercise(t, func(t *testing.T) idem.Store {
		_, c := serve(t)
		return c
	})
}

// TestGuardOnClient runs functions in this process on the store of a service, and has the service replay them.
func TestGuardOnClient(t *testing.T) {
	t.Parallel()
	served, c := serve(t)
	g, err := idem.New(c)
	require.NoError(t, err)
	key := idem.Key{Scope: "run", ID: "nightly"}
	work := func(context.Context, *idem.Attempt) (string, error) { return "done", nil }
	first, err := idem.Do(t.Context(), g, key, "input", work)
	require.NoError(t, err)
	require.False(t, first.Replayed)
	again, err := idem.Do(t.Context(), served, key, "input", work)
	require.NoError(t, err)
	require.True(t, again.Replayed)
	require.Equal(t, "done", again.Value)
	_, err = idem.Do(t.Context(), served, key, "another", work)
	require.ErrorIs(t, err, idem.ErrMismatch, "both key fingerprints with the secret of the file")
	require.NoError(t, g.Close())
}

// TestSnapshotThroughSocket has a client take its time over a snapshot. The service goes on, and lets nobody else begin one.
func TestSnapshotThroughSocket(t *testing.T) {
	t.Parallel()
	g, c := serve(t)
	value := strings.Repeat("v", 1<<20) // more than fits into what lies between the two
	work := func(context.Context, *idem.Attempt) (string, error) { return value, nil }
	for i := range 4 {
		_, err := idem.Do(t.Context(), g, idem.Key{Scope: "run", ID: strconv.Itoa(i)}, nil, work)
		require.NoError(t, err)
	}
	made, err := c.Snapshot(t.Context())
	require.NoError(t, err)
	_, err = c.Snapshot(t.Context())
	require.ErrorIs(t, err, idem.ErrBusy)
	_, err = idem.Do(t.Context(), g, idem.Key{Scope: "run", ID: "later"}, nil, work)
	require.NoError(t, err)
	content, err := io.ReadAll(made)
	require.NoError(t, err)
	require.Len(t, content, int(made.Size))
	require.NoError(t, made.Close())

	path := filepath.Join(t.TempDir(), "copy.db")
	require.NoError(t, os.WriteFile(path, content, 0o600))
	restored, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	rec, err := restored.Get(t.Context(), idem.Key{Scope: "run", ID: "3"})
	require.NoError(t, err)
	require.Len(t, rec.Value, len(value)+2)
	_, err = restored.Get(t.Context(), idem.Key{Scope: "run", ID: "later"})
	require.ErrorIs(t, err, idem.ErrNotFound)
	require.NoError(t, restored.Close())
}
