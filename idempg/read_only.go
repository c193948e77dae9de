package idempg

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem"
)

// staleWarning describes what reading from a standby means.
const staleWarning = "is a standby or a former primary: its records may be stale, and it accepts no claims or changes. Connect to the primary"

// staleSQL is true on a server whose records may be out of date. A read-only host among several may be a fenced old primary.
func (s *Store) staleSQL() string {
	if len(s.primary.hosts.addresses) > 1 {
		return "current_setting('transaction_read_only')::boolean"
	}
	return "pg_is_in_recovery()"
}

// checkRole reports whether the server's records may be out of date. That is an error with Config.RequirePrimary.
func (s *Store) checkRole(ctx context.Context) (stale bool, err error) {
	err = s.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		return conn.QueryRow(ctx, "SELECT "+s.staleSQL()).Scan(&stale)
	})
	if stale && s.config.RequirePrimary {
		return false, fmt.Errorf("%w: the server is a standby or a former primary: connect to the primary", idem.ErrReadOnly)
	}
	return stale, err
}

// orCurrent turns a creation that a full or read-only primary has rejected into a conflict if the key has a record, so that replays
// continue.
func (s *Store) orCurrent(ctx context.Context, key []byte, made outcome) outcome {
	if !errors.Is(made.err, idem.ErrFull) && !errors.Is(made.err, idem.ErrReadOnly) {
		return made
	}
	var found outcome
	err := s.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		query := "SELECT version, data FROM (" + s.sql.get + ") AS found WHERE version IS NOT NULL AND NOT " + s.staleSQL()
		return conn.QueryRow(ctx, query, key).Scan(&found.version, (*bytea)(&found.current))
	})
	if err != nil {
		return made
	}
	return found
}
