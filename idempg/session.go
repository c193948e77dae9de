package idempg

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem/internal/platform/sleep"
)

const (
	// heartbeat is how often the session notes dismissals, and waiters look for themselves.
	heartbeat = 2 * time.Second
	// sessionTimeout is how long the server may then take.
	sessionTimeout = unconfirmedFor - heartbeat
	// gatherSignals is how long signals wait that come right after others: each message is a statement.
	gatherSignals = 5 * time.Millisecond
	// slowestReconnect bounds the pause between two attempts to connect again.
	slowestReconnect = time.Second
)

// session is the one connection that a store keeps for itself. While it lasts it holds a lock that stands for the
// process, so that others learn when the process has died, and it carries the signals that a key has changed.
type session struct {
	store   *Store
	life    life
	signals signals
	beaten  time.Time // when the last answered heartbeat was sent
	log     *slog.Logger

	confirmed atomic.Pointer[time.Time] // when the last answered probe was sent

	stop context.CancelFunc
	done sync.WaitGroup
}

func newSession(s *Store) *session {
	channel := fnv.New64a()
	_, _ = channel.Write([]byte(s.config.Schema)) // it never fails
	log := s.config.Logger
	if log == nil {
		log = slog.DiscardHandler
	}
	n := &session{store: s, log: slog.New(log)}
	n.life.begin()
	n.signals = signals{channel: fmt.Sprintf("idem_%016x", channel.Sum64()), sender: strconv.FormatUint(n.life.identity, 16)}
	return n
}

// errPooled: a pooler gives the connection to others between two transactions.
var errPooled = errors.New("a pooler is between this program and PostgreSQL: only leases can detect that this process died, " +
	"and waiting for it is polling. Set Config.Session to a direct connection to change that")

// start connects, and returns when that has succeeded or failed once. Without a session the store works as well, but others
// take longer to notice.
func (n *session) start() {
	ctx, cancel := context.WithCancel(context.Background())
	n.stop = cancel
	tried := make(chan struct{})
	n.done.Go(func() { n.run(ctx, sync.OnceFunc(func() { close(tried) })) })
	<-tried
}

func (n *session) close() {
	n.stop()
	n.done.Wait()
	n.life.close()
}

func (n *session) run(ctx context.Context, tried func()) {
	for pause := time.Duration(0); ctx.Err() == nil; pause = min(2*pause+10*time.Millisecond, slowestReconnect) {
		if !sleep.For(ctx, pause) {
			return
		}
		err := n.serve(ctx, func() {
			pause = 0
			tried()
		})
		if ctx.Err() != nil {
			return
		}
		n.log.Warn("idempg: the session has ended, or could not begin", slog.Any("error", err))
		tried()
		n.store.wakeAll() // what has changed from now on is not signalled
		if errors.Is(err, errPooled) {
			n.pollOnly(ctx)
			return
		}
	}
}

// pollOnly is for a process that cannot have a session. From time to time it wakes all who wait, tells others of changes through
// the pool, and notices that the pooler has gone on to another server.
func (n *session) pollOnly(ctx context.Context) {
	for {
		select {
		case <-time.After(time.Second):
			n.store.wakeAll()
			_ = n.store.do(ctx, func(ctx context.Context, conn *pgxpool.Conn) error { // if it fails there are no writes either
				_, err := conn.Exec(ctx, n.store.sql.newServer)
				if err == nil {
					_, err = conn.Exec(ctx, n.store.sql.noteDismissals)
				}
				return err
			})
			for payload := n.signals.take(nil); payload != ""; payload = n.signals.take(nil) {
				_ = n.store.do(ctx, func(ctx context.Context, conn *pgxpool.Conn) error { // others find out by themselves, too
					return n.send(ctx, conn.Conn(), payload)
				})
			}
		case <-ctx.Done():
			return
		}
	}
}

// serve keeps one connection until it breaks. It calls ready when the lock is held.
func (n *session) serve(ctx context.Context, ready func()) error {
	var dismissed atomic.Bool
	conn, err := n.store.connect(ctx, func() { dismissed.Store(true) })
	if err != nil {
		n.life.unreachable(err)
		return err
	}
	defer hangUp(ctx, conn)
	if err := n.claim(ctx, conn); err != nil {
		return err
	}
	n.store.wakeAll() // what was signalled before has not been heard
	n.store.results.Resume()
	defer n.store.results.Suspend()
	ready()
	ctx, end := context.WithCancelCause(ctx)
	n.done.Go(func() {
		if n.awaitHalfOpen(ctx) {
			end(errHalfOpen)
		}
	})
	for err == nil && ctx.Err() == nil {
		err = n.exchange(ctx, conn)
	}
	end(err)
	n.life.lost(context.Cause(ctx), *n.confirmed.Load(), dismissed.Load())
	return context.Cause(ctx)
}

func hangUp(ctx context.Context, conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // the server notices in any case
}

// settleDown readies a connection that is to last, and holds locks while it does.
func settleDown(ctx context.Context, conn *pgx.Conn) error {
	var backend uint32
	if err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&backend); err != nil {
		return err
	}
	if backend != conn.PgConn().PID() { // poolers make up what they tell their clients
		return errPooled
	}
	for _, sql := range []string{
		// After 20 seconds without a sign of life the server takes this machine for dead. It is the first to give up.
		"SET tcp_keepalives_idle = 5", "SET tcp_keepalives_interval = 5", "SET tcp_keepalives_count = 3", "SET tcp_user_timeout = 20000",
		"SET idle_session_timeout = 0",
	} {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}

// claim takes the lock that stands for this process, and listens.
func (n *session) claim(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, n.store.config.Timeout)
	defer cancel()
	if err := settleDown(ctx, conn); err != nil {
		return err
	}
	identity := n.life.now()
	for _, sql := range []string{
		// Shared: a session that has broken may hold it a while longer.
		fmt.Sprintf("SELECT pg_advisory_lock_shared(%d)", int64(identity)),
		"LISTEN " + pgx.Identifier{n.signals.channel}.Sanitize(),
	} {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return err
		}
	}
	if err := n.store.registerServer(ctx, conn); err != nil {
		return err
	}
	if err := n.beat(ctx, conn); err != nil {
		return err
	}
	if err := n.probe(ctx, conn); err != nil {
		return err
	}
	return n.life.held(identity)
}

// exchange sends what is to be signalled, and listens to others: for a moment after it has sent something, in which further
// signals gather, else until there is something to send.
func (n *session) exchange(ctx context.Context, conn *pgx.Conn) error {
	var err error
	switch {
	case time.Since(n.beaten) >= heartbeat:
		err = n.beat(ctx, conn)
	case time.Since(*n.confirmed.Load()) >= probeEvery:
		err = n.probe(ctx, conn)
	}
	if err != nil {
		return err
	}
	due := n.confirmed.Load().Add(probeEvery) // on a slow link it has passed, and listen only reads what has arrived
	idle, cancel := context.WithDeadline(ctx, due)
	defer cancel()
	payload := n.signals.take(cancel)
	if payload == "" {
		return n.listen(idle, conn)
	}
	if err := n.send(ctx, conn, payload); err != nil {
		return err
	}
	gathering, cancel := context.WithTimeout(ctx, gatherSignals)
	defer cancel()
	return n.listen(gathering, conn)
}

func (n *session) send(ctx context.Context, conn *pgx.Conn, payload string) error {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	_, err := conn.Exec(ctx, "SELECT pg_notify($1::text, $2::text)", n.signals.channel, payload)
	return err
}

// listen passes on the signals of others until ctx ends.
func (n *session) listen(ctx context.Context, conn *pgx.Conn) error {
	for {
		heard, err := conn.WaitForNotification(ctx)
		switch {
		case err == nil:
			if heard.Channel == n.signals.channel { // the pool's AfterConnect may listen to others
				n.signals.deliver(heard.Payload, n.store.changedElsewhere)
			}
		case ctx.Err() != nil:
			return nil
		default:
			return fmt.Errorf("wait for signals: %w", err)
		}
	}
}

// beat notes dismissals, and has all who wait look for themselves.
func (n *session) beat(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	sent := time.Now()
	// A rejected statement is an answer too, and the next heartbeat repeats it.
	if _, err := conn.Exec(ctx, n.store.sql.noteDismissals); err != nil && !refused(err) {
		return err
	}
	n.beaten = sent
	n.store.wakeAll()
	return nil
}
