//go:build unix

package tests

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/cmd/idemctl/internal/selectortest"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestOneSelector runs on a file with records in runs and, while it is open, in the journal. idemctl-cluster runs it on the servers.
func TestOneSelector(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for i, how := range []string{"file", "held", "socket"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(needs.SocketDir(t), "idem.db")
			store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{SegmentBytes: 64 << 10})
			require.NoError(t, err)
			model := selectortest.Begin(t, store, uint64(i))
			require.NoError(t, store.Close())
			requireRuns(t, path)

			store, err = idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
			require.NoError(t, err)
			model.Finish(t, store)
			access := accessTo(path)
			if how == "file" {
				require.NoError(t, store.Close())
				model.Check(t, access)
				return
			}
			options := []idem.Option{idem.WithJanitor(idem.JanitorConfig{Interval: time.Hour})} // expired records stay
			if how == "socket" {
				options = append(options, admin.Socket(admin.Config{}))
			}
			g, err := idem.Start(store, options...)
			require.NoError(t, err)
			api := admin.New(g, admin.Config{})
			t.Cleanup(func() { require.NoError(t, errors.Join(api.Close(), g.Close())) })
			access.API = api
			model.Check(t, access)
		})
	}
}

// TestOneRemoval runs on a closed file and through a socket. The TestOneSelector of idemctl-cluster
// runs its table on the servers.
func TestOneRemoval(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for _, how := range []string{"file", "socket"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(needs.SocketDir(t), "idem.db")
			store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
			require.NoError(t, err)
			selectortest.WriteRemovals(t, store)
			if how == "file" {
				require.NoError(t, store.Close())
			} else {
				g, err := idem.Start(store, admin.Socket(admin.Config{}))
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, g.Close()) })
			}
			selectortest.CheckRemovals(t, accessTo(path))
		})
	}
}

func accessTo(path string) selectortest.Access { return accessBy("--db", path) }

func accessBy(flags ...string) selectortest.Access {
	return selectortest.Access{Run: func(ctx context.Context, args []string, out, errOut io.Writer) int {
		return cli.Run(ctx, slices.Concat(flags, args), strings.NewReader(""), out, errOut, func(string) string { return "" })
	}}
}

func requireRuns(t *testing.T, path string) {
	t.Helper()
	db, err := engine.Open(t.Context(), path, engine.Config{ReadOnly: true, SegmentBytes: 64 << 10})
	require.NoError(t, err)
	info, err := db.Info(t.Context())
	require.NoError(t, errors.Join(err, db.Close()))
	require.Positive(t, info.Runs)
}
