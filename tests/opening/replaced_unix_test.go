//go:build unix

package opening_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// follower opens a guard that outlives the file at path. Its function runs change while no service holds the file.
type follower func(t *testing.T, path string) (*idem.Guard, func(change func()))

func followPath(open opener) follower {
	return func(t *testing.T, path string) (*idem.Guard, func(func())) {
		g, closeAll, err := open(path, idem.BoltConfig{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, closeAll()) })
		return g, func(change func()) {
			change()
			time.Sleep(boltfile.IdentityInterval) // until then a replay may come from the old file
		}
	}
}

func followService(t *testing.T, path string) (*idem.Guard, func(func())) {
	service, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	client, err := admin.Dial(t.Context(), path)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, service.Close()) })
	g, err := idem.New(client)
	require.NoError(t, err)
	return g, func(change func()) {
		require.NoError(t, client.Close())
		require.NoError(t, service.Close())
		change()
		service, err = idem.Open(path, admin.Socket(admin.Config{}))
		require.NoError(t, err)
	}
}

func TestStoreReplacedUnderAGuard(t *testing.T) {
	t.Parallel()
	followers := map[string]follower{
		"OpenShared":     followPath(byPath(idem.OpenShared)),
		"TransientStore": followPath(over(idem.New, transient(false))),
		"admin.Client":   followService,
	}
	firstCalls := map[string]func(context.Context, *idem.Guard) error{
		"finished key": func(ctx context.Context, g *idem.Guard) error { return upload(ctx, g, "done") },
		"new key":      func(ctx context.Context, g *idem.Guard) error { return upload(ctx, g, "new") },
		"Predict": func(ctx context.Context, g *idem.Guard) error {
			_, _, err := g.Predict(ctx, key("done"), "content", idem.WithRerunOnChange())
			return err
		},
	}
	for name, follow := range followers {
		for call, first := range firstCalls {
			t.Run(name+"/"+call, func(t *testing.T) {
				t.Parallel()
				path := filepath.Join(needs.SocketDir(t), "idem.db")
				g, replace := follow(t, path)
				require.NoError(t, upload(t.Context(), g, "old"))
				secret := g.Store().(idem.SecretKeeper).Secret()

				replace(func() { recreate(t, path, nil) })
				require.ErrorIs(t, first(t.Context(), g), idem.ErrPoisoned)
				require.EqualValues(t, 1, g.Counters().Executed)
				_, err := g.Store().Get(t.Context(), key("new"))
				require.ErrorIs(t, err, idem.ErrNotFound)

				replace(func() { recreate(t, path, secret) })
				require.NoError(t, first(t.Context(), g), "a store with the same secret is followed")
			})
		}
	}
}

func upload(ctx context.Context, g *idem.Guard, id string) error {
	_, err := idem.Do(ctx, g, key(id), "content", succeed, idem.WithRerunOnChange())
	return err
}

// recreate replaces the store by a new one in which the key "done" is completed.
func recreate(t *testing.T, path string, secret []byte) {
	t.Helper()
	require.NoError(t, os.Remove(path))
	require.NoError(t, os.RemoveAll(path+wal.Suffix))
	g, err := idem.OpenShared(path, idem.WithBolt(idem.BoltConfig{Secret: secret}))
	require.NoError(t, err)
	require.NoError(t, upload(t.Context(), g, "done"))
	require.NoError(t, g.Close())
}
