package idempg

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// An owner's name begins with one of these. Only of a process that had a session when it claimed a key can others tell
// whether it lives.
const (
	withSession = "pg:"
	leaseOnly   = "pg-lease:"
)

func ownerName(identity uint64, locked bool) string {
	if locked {
		return fmt.Sprintf("%s%016x", withSession, identity)
	}
	return fmt.Sprintf("%s%016x", leaseOnly, identity)
}

// Owner implements idem.Liveness.
func (s *Store) Owner() string { return s.session.life.owner() }

// OwnerContext implements idem.OwnerContext: it ends when this process has lost its session and cannot get another one at
// once. If the server announced a shutdown or a crash, the process has at least 7 seconds to reconnect.
func (s *Store) OwnerContext(owner string) context.Context {
	if strings.HasPrefix(owner, leaseOnly) {
		return context.Background()
	}
	return s.session.life.contextOf(owner)
}

// Alive implements idem.Liveness. The server knows that a process has died as soon as its connection ends. If the
// owner is missing Alive takes 0.7 seconds, in which it can connect again. For 10 seconds after a restart, crash recovery,
// a failover or a pg_terminate_backend in the database, every owner counts as alive.
func (s *Store) Alive(owner string) bool {
	digits, ok := strings.CutPrefix(owner, withSession)
	identity, err := strconv.ParseUint(digits, 16, 64)
	if !ok || err != nil || identity == s.session.life.now() {
		return true
	}
	one := new(sighting)
	if seen, ok, _ := s.owners.PeekOrAdd(identity, one); ok {
		one = seen
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	if time.Since(one.at) < knownFor {
		return !one.dead
	}
	present := s.present(identity)
	if !present && !one.dead {
		select {
		case <-time.After(comeBack):
		case <-s.closed:
		}
		present = s.present(identity)
	}
	one.at, one.dead = time.Now(), !present
	return present
}

// present reports whether a process has a session, or may have one.
func (s *Store) present(identity uint64) bool {
	present := true
	err := s.ask(context.Background(), func(ctx context.Context, conn *pgxpool.Conn) (err error) {
		present, err = s.presentOn(ctx, conn.Conn(), identity)
		return err
	})
	return present || err != nil
}

func (s *Store) presentOn(ctx context.Context, conn *pgx.Conn, identity uint64) (present bool, err error) {
	err = conn.QueryRow(ctx, s.sql.present, int64(identity>>32), int64(identity&0xffffffff)).Scan(&present)
	return present, err
}

// knownFor is how long an answer about an owner is good for: a crowd that waits for one does not ask for each of its keys.
const knownFor = 200 * time.Millisecond

// sighting is what was last seen of another process.
type sighting struct {
	mu   sync.Mutex // held while the server is asked: others wait for the answer
	at   time.Time
	dead bool
}
