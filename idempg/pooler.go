package idempg

import (
	"context"
	"errors"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// errPooled: a pooler may give the connection to others between two transactions. While it is idle, that cannot be distinguished from session mode.
var errPooled = errors.New("a pooler is between this program and PostgreSQL: set Config.Session to a direct connection")

// checkDirect returns errPooled if a connection leads through a pooler.
func checkDirect(ctx context.Context, conn *pgx.Conn) error {
	var backend uint32
	if err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&backend); err != nil {
		return err
	}
	if backend != conn.PgConn().PID() { // poolers make up what they tell their clients
		return errPooled
	}
	return nil
}

// forgone reports whether the process does without a session. Heartbeats wait in a pooler's queue like any other statement, so a busy
// pool would cancel healthy work.
func (n *session) forgone() bool { return n.pooled.Load() && !n.requested }

// findPooler asks through the pool, because a pooler in session mode may have no room for the session's connection. After an
// error, that connection finds out.
func (n *session) findPooler(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, n.store.config.Timeout)
	defer cancel()
	_, err := n.store.try(ctx, func(ctx context.Context, conn *pgxpool.Conn) error { return checkDirect(ctx, conn.Conn()) })
	n.setPooled(errors.Is(err, errPooled))
}

func (n *session) setPooled(pooled bool) {
	was := n.pooled.Swap(pooled)
	if pooled && !was {
		n.log.Info("idempg: results are not cached, and waiting callers poll", slog.Any("reason", errPooled), slog.Bool("session", n.requested))
	}
}
