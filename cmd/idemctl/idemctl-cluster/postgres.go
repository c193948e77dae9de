package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/idempg"
)

func connectPostgres(ctx context.Context, u url.URL, c app.ServerConfig, sessionTimeout time.Duration, log *slog.Logger) (app.Server, func(), error) {
	options, err := pgxpool.ParseConfig(app.KeepParameters(u, func(name string) bool { return name != "schema" && name != "session_timeout" }))
	if invalid, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		invalid.ConnString = "--db" // pgx redacts only on a best-effort basis
		return nil, nil, app.Usage("%w", invalid)
	}
	if err != nil {
		return nil, nil, err
	}
	// A connection attempt to a silent host occupies the pool, by default for two minutes.
	options.ConnConfig.ConnectTimeout = cmp.Or(options.ConnConfig.ConnectTimeout, 5*time.Second)
	pool, err := pgxpool.NewWithConfig(ctx, options)
	if err != nil {
		return nil, nil, err
	}
	config := idempg.Config{
		Schema: u.Query().Get("schema"), SessionTimeout: sessionTimeout, Timeout: callTimeout(sessionTimeout),
		RequirePrimary: c.Job, Secret: c.Secret, CacheBytes: cacheBytes(c), Logger: log.Handler(),
	}
	if u.Query().Get("session_timeout") == "" {
		config.SessionTimeout = 0 // the same default, but it requests no session behind a pooler
	}
	store, err := openPostgres(ctx, pool, config, c.Create)
	if err != nil {
		pool.Close()
		return nil, nil, err
	}
	return store, func() { closeBriefly(pool) }, nil
}

// closeBriefly does not wait for the 15 seconds in which pgx tries to cancel statements on a silent host. The process is about to exit.
func closeBriefly(pool *pgxpool.Pool) {
	closed := make(chan struct{})
	go func() { pool.Close(); close(closed) }()
	select {
	case <-closed:
	case <-time.After(time.Second):
	}
}

// openPostgres migrates only when it has to, so a role without the CREATE privilege can use existing tables.
func openPostgres(ctx context.Context, pool *pgxpool.Pool, config idempg.Config, create bool) (*idempg.Store, error) {
	store, err := idempg.Open(ctx, pool, config)
	var schema *idempg.SchemaError
	switch {
	case !errors.As(err, &schema):
	case create && schema.Found < schema.Known:
		if err := idempg.Migrate(ctx, pool, config.Schema); err != nil {
			return nil, err
		}
		return idempg.Open(ctx, pool, config)
	case schema.Found == 0:
		return nil, app.ErrNoStore
	}
	return store, err
}
