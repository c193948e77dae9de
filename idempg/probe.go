package idempg

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem/internal/platform/sleep"
)

// A proxy, NAT or firewall can close only the server's side of the session, which releases the lock. The process has until
// comeBack to find that out.
const (
	// probeEvery is how often the session confirms that the server is still on its other end.
	probeEvery = 100 * time.Millisecond
	// doubtAfter is how long it may go unconfirmed before another connection looks for its lock.
	doubtAfter = 250 * time.Millisecond
)

var errHalfOpen = errors.New("the server has ended the session, but the connection was not closed: check proxies and firewalls")

// probe exchanges a bare Sync message, which the server neither logs nor counts as a transaction.
func (n *session) probe(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	sent := time.Now()
	pipeline := conn.PgConn().StartPipeline(ctx)
	_ = pipeline.Sync() // Close returns its error
	if err := pipeline.Close(); err != nil {
		return err
	}
	n.confirmed.Store(&sent)
	n.store.results.TrustUntil(sent.Add(sessionTimeout))
	return nil
}

func (n *session) inDoubt() bool { return time.Since(*n.confirmed.Load()) >= doubtAfter }

// awaitHalfOpen returns true once the session is silent and its lock is gone, or false when ctx ends.
func (n *session) awaitHalfOpen(ctx context.Context) bool {
	for sleep.For(ctx, max(probeEvery, time.Until(n.confirmed.Load().Add(doubtAfter)))) {
		if n.inDoubt() && n.lockVanishes(ctx) {
			return true
		}
	}
	return false
}

// lockVanishes watches the lock for as long as the session is in doubt. The pool's connections may be half open too, so it opens
// a new one. A server that does not answer there either may merely be slow.
func (n *session) lockVanishes(ctx context.Context) bool {
	conn, err := n.store.connect(ctx, func() {})
	if err != nil {
		return false
	}
	defer hangUp(ctx, conn)
	for n.inDoubt() {
		present, err := n.store.presentOn(ctx, conn, n.life.now())
		if err != nil || !present || !sleep.For(ctx, probeEvery) {
			return err == nil && !present
		}
	}
	return false
}
