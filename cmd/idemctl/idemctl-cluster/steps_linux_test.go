package main

import (
	"context"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/cmd/idemctl/internal/stepstest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// openGuard connects a child process, whose exit closes the connections.
func openGuard(db string, opts ...idem.Option) (*idem.Guard, error) {
	u, err := url.Parse(db)
	if err != nil {
		return nil, err
	}
	store, _, err := connect(context.Background(), u, app.ServerConfig{Create: true}, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	return idem.New(store, opts...)
}

func TestKilledSteps(t *testing.T) {
	needs.Time(t)
	for name, start := range map[string]func(*testing.T) string{"postgres": startPostgres, "redis": startRedis} {
		t.Run(name, func(t *testing.T) {
			db := start(t) + "steps"
			stepstest.Check(t, func(t *testing.T) stepstest.Store {
				return stepstest.Store{DB: db, Run: func(input string, args ...string) (int, string) {
					var out strings.Builder
					a := &app.App{In: strings.NewReader(input), Out: &out, Err: &out, Getenv: func(string) string { return "" }, Connect: connect}
					code := cli.RunApp(t.Context(), a, append(args, "--db", db))
					return code, out.String()
				}}
			})
		})
	}
}
