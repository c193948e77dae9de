package idempg

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/relaying"
)

// maxSilence bounds a relay's statements. The server gives a connection up after 20 seconds, see settleDown.
const maxSilence = 10 * time.Second

// errEncoding: what publishers say of a failure could not be stored.
var errEncoding = errors.New("an outbox needs a database whose encoding is UTF8")

// connect begins a session, in which the relay is known to the others by a number of its own.
func (r *relayRun) connect(ctx context.Context) error {
	if isClosed(r.outbox.store.closed) {
		return idem.ErrClosed
	}
	conn, err := r.outbox.store.connect(ctx)
	if err != nil {
		return err
	}
	before := r.id
	r.conn, r.lost, r.id = conn, make(chan struct{}), rand.Int64()
	r.search = search{lanes: make(map[string]*lane), found: true}
	if encoding := conn.PgConn().ParameterStatus("server_encoding"); encoding != "UTF8" {
		return fmt.Errorf("%w, not %s", errEncoding, encoding)
	}
	bounded, cancel := context.WithTimeout(ctx, maxSilence)
	defer cancel()
	if err := settleDown(bounded, conn); err != nil {
		return err
	}
	for _, sql := range []string{
		// A crash of the server may cost the last marks: those events are published again, as after a crash of the relay.
		"SET synchronous_commit = off",
		"SET default_transaction_isolation = 'read committed'",
		// A table that is empty at times has no statistics to go by.
		"SET enable_seqscan = off", "SET enable_bitmapscan = off", "SET enable_hashjoin = off", "SET enable_mergejoin = off", "SET jit = off",
		"LISTEN " + r.outbox.channel,
	} {
		if err := r.exec(sql); err != nil {
			return err
		}
	}
	if before != 0 {
		if err := r.exec(r.outbox.sql.leave, before); err != nil {
			return err
		}
	}
	return r.exec(r.outbox.sql.register, r.id)
}

// disconnect gives up the connection, and with it all aggregates. Their workers end after the event that they are at.
func (r *relayRun) disconnect() {
	if r.conn == nil {
		return
	}
	hangUp(context.Background(), r.conn)
	r.conn = nil
	close(r.lost)
	for _, a := range r.ready {
		delete(r.held, a.lock)
		r.heldOf.add(a.kind, -1)
	}
	r.ready, r.freed = nil, nil
}

// exec runs a statement. One that has begun is not cut off when the relay is to stop.
func (r *relayRun) exec(sql string, args ...any) error {
	ctx, cancel := context.WithTimeout(context.Background(), maxSilence)
	defer cancel()
	_, err := r.conn.Exec(ctx, sql, args...)
	return err
}

func (r *relayRun) query(sql string, each func(pgx.CollectableRow) error, args ...any) error {
	ctx, cancel := context.WithTimeout(context.Background(), maxSilence)
	defer cancel()
	rows, err := r.conn.Query(ctx, sql, args...)
	if err != nil {
		return err
	}
	_, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (struct{}, error) { return struct{}{}, each(row) })
	return err
}

func (u *unsaid) anyUnsaid() bool { return len(u.published)+len(u.failures)+len(u.freed) > 0 }

// settle writes down what has happened, and gives back the aggregates that it was the last of.
func (r *relayRun) settle() error {
	if len(r.failures) > 0 {
		if err := r.writeFailures(); err != nil {
			return err
		}
		for _, f := range r.failures {
			if f.parked {
				r.settings.WarnAlways(r.publishing, relaying.Parked, f.id, f.text)
			}
		}
		r.failures = nil
	}
	if len(r.published) > 0 || r.failed > 0 {
		sql := r.outbox.sql.remove
		if r.outbox.retention > 0 {
			sql = r.outbox.sql.keep
		}
		if err := r.exec(sql, r.published, r.failed, r.inFlight(), r.id); err != nil {
			return err
		}
		r.published, r.failed = nil, 0
	}
	if len(r.freed) > 0 {
		if err := r.exec(r.outbox.sql.free, r.freed); err != nil {
			return err
		}
		r.freed = nil
	}
	return nil
}

func (r *relayRun) writeFailures() error {
	var numbers []int64
	var attempts, outages []int32
	var texts []string
	var pauses []float64
	var parked []bool
	for _, f := range r.failures {
		numbers, attempts, outages = append(numbers, f.number), append(attempts, int32(f.attempts)), append(outages, int32(f.outages))
		text := strings.ReplaceAll(f.text, "\x00", "") // which the server cannot store
		if !f.parked {
			text = encodeCause(text, f.since)
		}
		texts = append(texts, text)
		pauses, parked = append(pauses, f.pause.Seconds()), append(parked, f.parked)
	}
	return r.exec(r.outbox.sql.fail, numbers, attempts, outages, texts, pauses, parked)
}

// inFlight returns the numbers of the events that the relay has.
func (r *relayRun) inFlight() []int64 {
	numbers := []int64{}
	for _, a := range r.held {
		for i := range a.events {
			numbers = append(numbers, int64(a.events[i].Number))
		}
	}
	return numbers
}

// expireAtOnce bounds what one statement removes.
const expireAtOnce = 1000

// expire removes published events that were kept for long enough, a few at a time between other work.
func (r *relayRun) expire() error {
	if time.Now().Before(r.nextExpiry) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), maxSilence)
	defer cancel()
	removed, err := r.conn.Exec(ctx, r.outbox.sql.expire, r.outbox.retention.Seconds(), expireAtOnce)
	if r.nextExpiry = time.Now().Add(time.Minute); removed.RowsAffected() == expireAtOnce {
		r.nextExpiry = time.Now().Add(100 * time.Millisecond)
	}
	return err
}
