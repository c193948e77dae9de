package idempg

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem/internal/stores/remote"
)

// An owner's name begins with one of these. Only the first has a session, and a timeout at the end of its name. Releases that
// used an advisory lock instead neither write nor parse that timeout, so they and this one judge each other by leases alone.
const (
	withSession = "pg:"
	leaseOnly   = "pg-lease:"
)

// errCutOff is why a session has ended.
var errCutOff = errors.New("this process could not confirm its session with PostgreSQL in time, see Config.SessionTimeout (session_timeout in a URL)")

// Owner implements idem.Liveness. Keys that are claimed while the session is not connected depend on their leases alone.
func (s *Store) Owner() string {
	if owner, alive := s.session.keeper.Current(); s.config.SessionTimeout > 0 && s.session.connected.Load() && alive.Err() == nil {
		return owner
	}
	return leaseOnly + s.session.signals.sender
}

// SessionTimeout returns Config.SessionTimeout, or 0 if only leases count. A guard derives from it the lease of a preset and how long
// it tries to record an outcome.
func (s *Store) SessionTimeout() time.Duration { return max(s.config.SessionTimeout, 0) }

// OwnerContext implements idem.OwnerContext: it ends after seven tenths of Config.SessionTimeout without a confirmation.
func (s *Store) OwnerContext(owner string) context.Context {
	if strings.HasPrefix(owner, leaseOnly) {
		return context.Background()
	}
	return s.session.keeper.Context(owner)
}

// Alive implements idem.Liveness. An owner is dead once it has closed its store, or has not confirmed its session for its
// Config.SessionTimeout. That time starts again after a restart or a failover of the server.
func (s *Store) Alive(owner string) bool {
	_, timed := remote.SessionTimeoutOf(owner)
	if !timed || !strings.HasPrefix(owner, withSession) || s.config.SessionTimeout < 0 || s.OwnerContext(owner).Err() == nil {
		return true
	}
	return s.others.Alive(owner)
}

func (s *Store) askAlive(owner string) (alive bool, err error) {
	timeout, _ := remote.SessionTimeoutOf(owner)
	err = s.ask(context.Background(), func(ctx context.Context, conn *pgxpool.Conn) error {
		return conn.QueryRow(ctx, s.sql.alive, owner, timeout.Seconds()).Scan(&alive)
	})
	return alive, err
}
