package main

import (
	"context"
	"io"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/cmd/idemctl/internal/selectortest"
)

func TestOneSelector(t *testing.T) {
	for name, start := range map[string]func(*testing.T) string{"postgres": startPostgres, "redis": startRedis} {
		t.Run(name, func(t *testing.T) {
			db := start(t) + "selector"
			u, err := url.Parse(db)
			require.NoError(t, err)
			store, disconnect, err := connect(t.Context(), u, app.ServerConfig{Create: true}, slog.New(slog.DiscardHandler))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, store.Close()); disconnect() })
			model := selectortest.Begin(t, store, uint64(len(name)))
			model.Finish(t, store)
			model.OnServer = true
			if name == "redis" {
				model.DropExpired()
			}
			g, err := idem.New(store)
			require.NoError(t, err)
			api := admin.New(g, admin.Config{})
			t.Cleanup(func() { require.NoError(t, api.Close()) })
			access := selectortest.Access{API: api, Run: func(ctx context.Context, args []string, out, errOut io.Writer) int {
				a := &app.App{In: strings.NewReader(""), Out: out, Err: errOut, Getenv: func(string) string { return "" }, Connect: connect}
				return cli.RunApp(ctx, a, append([]string{"--db", db}, args...))
			}}
			model.Check(t, access)
			selectortest.WriteRemovals(t, store)
			selectortest.CheckRemovals(t, access)
			access.Guard = func(use func(*idem.Guard)) { use(g) }
			selectortest.CheckAges(t, access, selectortest.Server)
		})
	}
}
