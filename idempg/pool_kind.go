package idempg

import (
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// checkReusable rejects a configuration with which pgx cannot open the store's own connections.
// session may be nil.
func checkReusable(pool *pgxpool.Pool, session *pgx.ConnConfig) error {
	switch {
	case pool.Config().New2Options != nil:
		return errors.New("idempg: a pool from pgxpool.New2 is not supported: use pgxpool.New or pgxpool.NewWithConfig")
	case session != nil && session.Connect2Options != nil:
		return errors.New("idempg: a Config.Session from pgx.Connect2 or pgxpool.New2 is not supported: use pgx.ParseConfig")
	}
	return nil
}
