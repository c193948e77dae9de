package idempg

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/remote"
)

const (
	// pollEvery is how often waiters look for themselves, in case a signal was lost.
	pollEvery = 2 * time.Second
	// gatherSignals is how long signals wait that come right after others: each message is a statement.
	gatherSignals = 5 * time.Millisecond
	// slowestReconnect bounds the pause between two attempts of a relay to connect again.
	slowestReconnect = time.Second
	// goodbyeLimit bounds how long Close waits for the server.
	goodbyeLimit = 2 * time.Second
)

// session is the one connection that a store keeps for itself. It is the remote.SessionLink that confirms that the process is alive, and it
// carries the signals that a key has changed.
type session struct {
	store   *Store
	keeper  *remote.Keeper
	timeout time.Duration
	signals signals
	log     *slog.Logger

	conn      *pgx.Conn // nil while there is none; only for the keeper's goroutine
	silent    bool      // one has timed out since the last heartbeat; likewise
	warned    bool      // a failure was logged since the last heartbeat; likewise
	connected atomic.Bool
	pooled    atomic.Bool // the last connection led through a pooler, so it carries only heartbeats

	requested bool               // Config.SessionTimeout was positive, which keeps the session behind a pooler
	forgo     context.CancelFunc // stops the keeper

	stop context.CancelFunc
	done sync.WaitGroup
}

func newSession(s *Store, requested bool) *session {
	channel := fnv.New64a()
	_, _ = channel.Write([]byte(s.config.Schema)) // it never fails
	log := s.config.Logger
	if log == nil {
		log = slog.DiscardHandler
	}
	n := &session{store: s, log: slog.New(log), timeout: s.config.SessionTimeout, requested: requested}
	if n.timeout < 0 { // the connection must still be known to carry signals
		n.timeout = remote.DefaultSessionTimeout
	}
	n.signals = signals{channel: fmt.Sprintf("idem_%016x", channel.Sum64()), sender: fmt.Sprintf("%016x", rand.Uint64())}
	n.keeper = remote.NewKeeper(remote.KeeperConfig{Link: n, Prefix: withSession, Timeout: n.timeout, CutOff: errCutOff, Ended: func(cause error) {
		n.log.Warn("idempg: others may consider this process dead, its running attempts are canceled", slog.Any("error", cause))
	}})
	return n
}

// start returns when the session has begun or failed once. Without a session the store works as well, but others take longer to notice.
func (n *session) start() {
	var ctx, keeping context.Context
	ctx, n.stop = context.WithCancel(context.Background())
	keeping, n.forgo = context.WithCancel(ctx)
	if !n.requested && n.store.config.Session == nil {
		n.findPooler(ctx)
	}
	_ = n.keeper.Begin(keeping) // the failure is logged, and Run tries again
	n.done.Go(func() { n.keeper.Run(keeping) })
	n.done.Go(func() { n.signalThroughPool(ctx) })
	n.done.Go(func() {
		for retry.Sleep(ctx, pollEvery) {
			n.store.wakeAll()
		}
	})
}

// close sends the last signals, and ends the session on the server. If that fails, others wait for the timeout.
func (n *session) close() {
	n.stop()
	n.done.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), goodbyeLimit)
	defer cancel()
	owner, _ := n.keeper.Current()
	goodbye := func(ctx context.Context, conn *pgx.Conn) error {
		_ = n.sendAll(ctx, conn)
		_, err := conn.Exec(ctx, n.store.sql.closeSession, pgx.QueryExecModeExec, owner, n.timeout.Seconds())
		return err
	}
	if n.connected.Swap(false) {
		_ = goodbye(ctx, n.conn)
		hangUp(ctx, n.conn)
		return
	}
	_, _ = n.store.try(ctx, func(ctx context.Context, conn *pgxpool.Conn) error { return goodbye(ctx, conn.Conn()) })
}

// signalThroughPool sends the signals of a process behind a pooler. It also notices that the pooler has moved to another server.
func (n *session) signalThroughPool(ctx context.Context) {
	for retry.Sleep(ctx, time.Second) {
		if !n.pooled.Load() {
			continue
		}
		_ = n.store.do(ctx, func(ctx context.Context, conn *pgxpool.Conn) error { // if it fails there are no writes either
			if _, err := conn.Exec(ctx, n.store.sql.newServer); err != nil {
				return err
			}
			return n.sendAll(ctx, conn.Conn())
		})
	}
}

// Begin implements remote.SessionLink.
func (n *session) Begin(ctx context.Context, owner string) (time.Time, error) {
	if !n.forgone() {
		if err := n.connect(ctx); err != nil {
			return time.Time{}, n.drop(ctx, err)
		}
	}
	if n.forgone() { // connecting may have revealed the pooler
		n.forgo()
		n.disconnect(ctx)
		return time.Time{}, errPooled
	}
	return n.beat(ctx, n.store.sql.beginSession, owner, n.store.config.Timeout)
}

// Confirm implements remote.SessionLink.
func (n *session) Confirm(ctx context.Context, owner string) (time.Time, error) {
	return n.beat(ctx, n.store.sql.confirmSession, owner, n.timeout)
}

func (n *session) beat(ctx context.Context, sql, owner string, limit time.Duration) (sent time.Time, err error) {
	if err := n.connect(ctx); err != nil {
		return sent, n.drop(ctx, err)
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	sent = time.Now()
	written, err := n.conn.Exec(limited, sql, pgx.QueryExecModeExec, owner, n.timeout.Seconds()) // this mode needs one round trip
	if err != nil {
		return sent, n.drop(ctx, err)
	}
	n.warned = false
	if n.silent { // the pool's connections may be half open too, and each would cost a call its Config.Timeout
		n.silent = false
		if pool, _, err := n.store.primary.currentPool(ctx); err == nil {
			pool.Reset()
		}
	}
	if written.RowsAffected() == 0 {
		return sent, remote.ErrSessionExpired
	}
	return sent, nil
}

// connect opens the connection and listens, unless it is open.
func (n *session) connect(ctx context.Context) (err error) {
	if n.conn != nil {
		return nil
	}
	if n.conn, err = n.store.connect(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, n.store.config.Timeout)
	defer cancel()
	listen := "LISTEN " + pgx.Identifier{n.signals.channel}.Sanitize()
	err = settleDown(ctx, n.conn, "SET default_transaction_isolation = 'read committed'", listen)
	pooled := errors.Is(err, errPooled)
	if err != nil && !pooled {
		return err
	}
	n.setPooled(pooled)
	if err := n.store.registerServer(ctx, n.conn); err != nil {
		return err
	}
	n.connected.Store(true)
	if !pooled {
		n.store.results.Resume()
	}
	n.store.wakeAll() // what was signalled before has not been heard
	return nil
}

// drop closes the connection after an error, and returns the error.
func (n *session) drop(ctx context.Context, err error) error {
	n.silent = n.connected.Load() && errors.Is(err, context.DeadlineExceeded) || n.silent
	n.disconnect(ctx)
	if !isClosed(n.store.closed) && !n.warned {
		n.warned = true
		n.log.Warn("idempg: the session has lost its connection, or cannot connect", slog.Any("error", err))
	}
	return err
}

func (n *session) disconnect(ctx context.Context) {
	n.connected.Store(false)
	n.store.results.Suspend()
	n.store.wakeAll() // what changes from now on is not signalled
	if n.conn != nil {
		hangUp(ctx, n.conn)
		n.conn = nil
	}
}

func hangUp(ctx context.Context, conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // the server notices in any case
}

// settleDown readies a connection that is to last, and runs further statements in the same round trip.
func settleDown(ctx context.Context, conn *pgx.Conn, further ...string) error {
	if err := checkDirect(ctx, conn); err != nil {
		return err
	}
	// The server closes the connection after 20 seconds without a sign of life from this machine.
	_, err := conn.Exec(ctx, "SET tcp_keepalives_idle = 5; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3; "+
		"SET tcp_user_timeout = 20000; SET idle_session_timeout = 0; "+strings.Join(further, "; "), pgx.QueryExecModeSimpleProtocol)
	return err
}

// Idle implements remote.SessionLink. It exchanges signals at least once, however slow the link.
func (n *session) Idle(ctx context.Context, until time.Time) {
	if n.pooled.Load() {
		<-ctx.Done()
		return
	}
	n.store.results.TrustUntil(until)
	err := n.exchange(ctx, until)
	for err == nil && ctx.Err() == nil {
		err = n.exchange(ctx, until)
	}
	if err != nil {
		_ = n.drop(ctx, err)
	}
}

// exchange sends what is to be signalled, and listens to others: for a moment after it has sent something, in which further
// signals gather, else until there is something to send.
func (n *session) exchange(ctx context.Context, until time.Time) error {
	idle, cancel := context.WithCancel(ctx)
	defer cancel()
	keys := n.signals.take(cancel)
	if len(keys) == 0 {
		return n.listen(idle)
	}
	// Cancelling a statement costs the connection, so this one may outlast ctx. It leaves time to reconnect.
	sending, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(time.Until(until)/3, goodbyeLimit))
	defer cancel()
	if err := n.send(sending, n.conn, keys); err != nil {
		return err
	}
	gathering, cancel := context.WithTimeout(ctx, gatherSignals)
	defer cancel()
	return n.listen(gathering)
}

// send keeps the keys for the next try if it fails.
func (n *session) send(ctx context.Context, conn *pgx.Conn, keys []uint64) error {
	_, err := conn.Exec(ctx, "SELECT pg_notify($1::text, $2::text)", pgx.QueryExecModeExec, n.signals.channel, n.signals.message(keys))
	if err != nil {
		n.signals.add(keys...)
	}
	return err
}

// sendAll sends the signals that are waiting, without chasing those that arrive meanwhile.
func (n *session) sendAll(ctx context.Context, conn *pgx.Conn) error {
	for {
		keys := n.signals.take(nil)
		if len(keys) == 0 {
			return nil
		}
		if err := n.send(ctx, conn, keys); err != nil || len(keys) < maxSignals {
			return err
		}
	}
}

// listen passes on the signals of others until ctx ends. Those that have already arrived are passed on even then.
func (n *session) listen(ctx context.Context) error {
	for {
		heard, err := n.conn.WaitForNotification(ctx)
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
