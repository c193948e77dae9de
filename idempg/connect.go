package idempg

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// connect opens a connection outside the pool, for the session or a relay. It calls onDismissal, from the goroutine that
// uses the connection, when the server announces that it is ending it.
func (s *Store) connect(ctx context.Context, onDismissal func()) (*pgx.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Timeout)
	defer cancel()
	conn, err := s.primary.session.connect(ctx, func(c *pgx.ConnConfig) *pgx.ConnConfig { return dedicated(c, onDismissal) })
	pool := s.primary.app.Config()
	if err != nil || s.config.Session != nil || pool.AfterConnect == nil {
		return conn, err
	}
	if err := pool.AfterConnect(ctx, conn); err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	return conn, nil
}

// dedicated returns a copy of the application's configuration with the handlers that the store relies on.
func dedicated(app *pgx.ConnConfig, onDismissal func()) *pgx.ConnConfig {
	c := app.Copy()
	c.OnNotification = nil // otherwise WaitForNotification returns nil
	c.BuildContextWatcherHandler = watchByDeadline
	c.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) { // crashes and immediate shutdowns arrive as warnings
		if isDismissal(notice.Code) {
			onDismissal()
		}
	}
	c.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		if isDismissal(err.Code) {
			onDismissal()
		}
		return app.OnPgError == nil || app.OnPgError(conn, err)
	}
	c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := app.DialFunc(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return readToEnd{conn}, nil
	}
	return c
}

// readToEnd leaves it to Read to report a closed connection. After a failed write pgx would discard the server's last message.
type readToEnd struct{ net.Conn }

// Write implements net.Conn.
func (c readToEnd) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		return len(p), nil
	}
	return n, err
}
