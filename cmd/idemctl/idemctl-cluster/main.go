// Command idemctl-cluster is idemctl with drivers for PostgreSQL and Redis: --db also accepts their URLs.
package main

import (
	"cmp"
	"context"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/stores/remote"
)

func main() {
	a := &app.App{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv, Connect: connect}
	os.Exit(cli.RunApp(context.Background(), a, os.Args[1:]))
}

func connect(ctx context.Context, u *url.URL, c app.ServerConfig, log *slog.Logger) (app.Server, func(), error) {
	timeout, err := time.ParseDuration(cmp.Or(u.Query().Get("session_timeout"), remote.DefaultSessionTimeout.String()))
	if err != nil || timeout < remote.MinSessionTimeout {
		return nil, nil, app.Usage("session_timeout in the URL must be a duration of at least %s, such as 30s", remote.MinSessionTimeout)
	}
	if strings.HasPrefix(u.Scheme, "redis") {
		return connectRedis(ctx, *u, c, timeout, log)
	}
	return connectPostgres(ctx, *u, c, timeout, log)
}

// callTimeout lets a call wait for an outage until shortly before the session ends, and at least for the stores' default of 5 seconds.
// Half of the session timeout would end a batch during the very restart that the timeout was chosen for.
func callTimeout(session time.Duration) time.Duration {
	return max(session, remote.DefaultSessionTimeout)/10*7 - 2*time.Second
}

func cacheBytes(c app.ServerConfig) int64 {
	if c.Cache {
		return 0 // the store's default
	}
	return -1
}
