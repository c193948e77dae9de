package idempg

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
)

// connect opens a connection outside the pool, for the session or a relay.
func (s *Store) connect(ctx context.Context) (*pgx.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Timeout)
	defer cancel()
	conn, err := s.primary.session.connect(ctx)
	pool := s.primary.app.Config()
	if err != nil || s.config.Session != nil || pool.AfterConnect == nil {
		return conn, err
	}
	if err := pool.AfterConnect(ctx, conn); err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	return conn, nil
}
