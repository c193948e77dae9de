package idempg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

// Outbox keeps events in the table outbox of a store's schema. An event commits with the transaction that appends it, and a
// Relay publishes it afterwards, or Debezium does. There is one for each schema. Make one with NewOutbox. It is safe for concurrent use.
type Outbox struct {
	store     *Store
	sql       outboxStatements
	channel   string // on which relays are told of new events
	retention time.Duration
}

var _ outbox.Inspector = (*Outbox)(nil)

// OutboxOption configures an Outbox.
type OutboxOption func(*Outbox)

// KeepPublished has relays keep the rows of published events for a while, to look them up or to publish them again
// after the broker has lost them. The default is 0: they are removed at once.
// Any other value is at least idem.MinRetention.
func KeepPublished(d time.Duration) OutboxOption { return func(o *Outbox) { o.retention = d } }

// NewOutbox returns the outbox of a store, which stays the caller's to close. It writes nothing.
func NewOutbox(store *Store, opts ...OutboxOption) (*Outbox, error) {
	if store == nil {
		return nil, fmt.Errorf("%w: the store is nil", outbox.ErrInvalidConfig)
	}
	channel := fnv.New64a()
	_, _ = channel.Write([]byte(store.config.Schema)) // it never fails
	o := &Outbox{store: store, sql: outboxStatementsFor(store.config.Schema), channel: fmt.Sprintf("idem_outbox_%016x", channel.Sum64())}
	for _, opt := range opts {
		opt(o)
	}
	if o.retention != 0 && o.retention < idem.MinRetention {
		return nil, fmt.Errorf("%w: published events cannot be kept for %s: pass 0, or at least %s", outbox.ErrInvalidConfig, o.retention, idem.MinRetention)
	}
	return o, nil
}

// Schema returns the name of the schema that holds the table.
func (o *Outbox) Schema() string { return o.store.config.Schema }

// Append writes events in a transaction of the caller's, that of DoTx or any other in the same database. They are published
// in this order when it has committed, and are gone if it does not. The events themselves are not changed.
//
// From Append on, until it has ended, the transaction keeps others from appending to the same aggregates: so the order of
// events is that of the commits. Transactions that append to several aggregates in different orders may deadlock, as with rows
// that they update; DoTx runs them again. One that appends to thousands of aggregates needs a higher max_locks_per_transaction.
//
// The error of an event that breaks a limit matches outbox.ErrInvalidEvent, and none of the events is written then. After an error of
// the server the transaction can only be rolled back.
func (o *Outbox) Append(ctx context.Context, tx pgx.Tx, events ...outbox.Event) error {
	if len(events) == 0 {
		return nil
	}
	var rows newRows
	for _, e := range events {
		e, err := e.Complete(o.store.Now())
		if err == nil {
			err = rows.add(&e)
		}
		if err != nil {
			return err
		}
	}
	if _, err := tx.Exec(ctx, o.sql.add, rows.ids, rows.aggregateTypes, rows.aggregateIDs, rows.types, rows.payloads,
		rows.headers, rows.traceIDs, rows.created, o.channel); err != nil {
		return fmt.Errorf("append to the outbox: %w", o.store.explain(err, true))
	}
	return nil
}

// newRows are the columns of events.
type newRows struct {
	ids, aggregateTypes, aggregateIDs, types []string
	payloads                                 [][]byte
	headers                                  []*string
	traceIDs                                 []string
	created                                  []time.Time
}

func (r *newRows) add(e *outbox.Event) error {
	var headers *string
	if len(e.Headers) > 0 {
		enc, err := json.Marshal(e.Headers)
		if err != nil {
			return fmt.Errorf("%w: event %.40q: %w", outbox.ErrInvalidEvent, e.ID, err)
		}
		text := string(enc)
		headers = &text
	}
	for _, value := range e.Headers {
		if strings.Contains(value, "\x00") {
			return fmt.Errorf("%w: event %.40q: a header holds a zero byte, which PostgreSQL cannot store", outbox.ErrInvalidEvent, e.ID)
		}
	}
	if strings.Contains(e.TraceID, "\x00") {
		return fmt.Errorf("%w: event %.40q: its trace id holds a zero byte, which PostgreSQL cannot store", outbox.ErrInvalidEvent, e.ID)
	}
	r.ids, r.types = append(r.ids, e.ID), append(r.types, e.Type)
	r.aggregateTypes, r.aggregateIDs = append(r.aggregateTypes, e.AggregateType), append(r.aggregateIDs, e.AggregateID)
	r.payloads, r.headers = append(r.payloads, e.Payload), append(r.headers, headers)
	r.traceIDs, r.created = append(r.traceIDs, e.TraceID), append(r.created, e.CreatedAt)
	return nil
}

// storedEvent is a row of the table.
type storedEvent struct {
	outbox.Entry
	outages int
	suspect bool
}

func scanEvent(row pgx.CollectableRow) (e storedEvent, err error) {
	var number int64
	var headers []byte
	var traceID, lastError *string
	var parked time.Time
	err = row.Scan(&number, &e.Event.ID, &e.Event.AggregateType, &e.Event.AggregateID, &e.Event.Type, (*bytea)(&e.Event.Payload), &headers, &traceID,
		(*instant)(&e.Event.CreatedAt), &e.Attempts, &e.outages, &lastError, &e.suspect, (*instant)(&parked))
	if err != nil {
		return e, err
	}
	e.Number, e.Event.CreatedAt, e.ParkedAt = uint64(number), e.Event.CreatedAt.UTC(), parked.UTC()
	if traceID != nil {
		e.Event.TraceID = *traceID
	}
	if lastError != nil {
		e.LastError, e.FailingSince = decodeCause(*lastError)
	}
	if headers != nil {
		if err := json.Unmarshal(headers, &e.Event.Headers); err != nil { // written by somebody else
			e.Err = fmt.Errorf("%w: its headers are not an object of strings: %w", outbox.ErrInvalidEvent, err)
		}
	}
	return e, nil
}

// List returns up to limit events that are waiting, in the order of their numbers, beginning behind the number after; 0
// begins at the first. To page, pass the last one's number. It reads past the events that are parked or were kept after they
// were published.
func (o *Outbox) List(ctx context.Context, after uint64, limit int) ([]outbox.Entry, error) {
	if limit <= 0 || after >= math.MaxInt64 {
		return nil, nil
	}
	return o.read(ctx, o.sql.list, int64(after), limit)
}

// ListParked returns up to limit parked events in the order of their ids, beginning behind one of them; the zero Entry
// begins at the first. To page, pass the last one.
func (o *Outbox) ListParked(ctx context.Context, after outbox.Entry, limit int) ([]outbox.Entry, error) {
	if limit <= 0 {
		return nil, nil
	}
	return o.read(ctx, o.sql.listParked, after.Event.ID, int64(min(after.Number, math.MaxInt64)), limit)
}

func (o *Outbox) read(ctx context.Context, sql string, args ...any) (entries []outbox.Entry, err error) {
	err = o.store.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		rows, err := conn.Query(ctx, sql, args...)
		if err != nil {
			return err
		}
		events, err := pgx.CollectRows(rows, scanEvent)
		entries = nil
		for i := range events {
			entries = append(entries, events[i].Entry)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the outbox: %w", err)
	}
	return entries, nil
}

// Stats counts the events that wait, which takes longer the more there are.
func (o *Outbox) Stats(ctx context.Context) (s outbox.Stats, err error) {
	err = o.store.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		var depth, parked, published, failed int64
		var oldest time.Time
		var lag float64
		var cause string
		err := conn.QueryRow(ctx, o.sql.stats).Scan(&depth, (*instant)(&oldest), &lag, &cause, &parked, &published, &failed)
		s = outbox.Stats{Depth: uint64(depth), Parked: uint64(parked), Published: uint64(published), Failed: uint64(failed)}
		s.LastError, s.FailingSince = decodeCause(cause)
		if depth > 0 {
			s.Oldest, s.Lag = oldest.UTC(), time.Duration(lag*float64(time.Second))
		}
		return err
	})
	if err != nil {
		return outbox.Stats{}, fmt.Errorf("stats of the outbox: %w", err)
	}
	return s, nil
}

// HasRelay reports whether a relay of the outbox is connected to the database.
func (o *Outbox) HasRelay(ctx context.Context) (has bool, err error) {
	err = o.store.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		return conn.QueryRow(ctx, o.sql.hasRelay).Scan(&has)
	})
	if err != nil {
		return false, fmt.Errorf("relays of the outbox: %w", err)
	}
	return has, nil
}

// Retry puts a parked event back, at the end of the outbox and without failed attempts. It returns outbox.ErrNotParked if there
// is none of this id.
func (o *Outbox) Retry(ctx context.Context, id string) error {
	return o.unpark(ctx, "retry", id, func(ctx context.Context, tx pgx.Tx) (int64, error) {
		if _, err := tx.Exec(ctx, o.sql.lockParked, id); err != nil {
			return 0, err
		}
		tag, err := tx.Exec(ctx, o.sql.retry, id, o.channel)
		return tag.RowsAffected(), err
	})
}

// Drop removes a parked event for good. It returns outbox.ErrNotParked if there is none of this id.
// It never removes an event that waits: see [Outbox.DropWaiting].
func (o *Outbox) Drop(ctx context.Context, id string) error {
	return o.unpark(ctx, "drop", id, func(ctx context.Context, tx pgx.Tx) (int64, error) {
		tag, err := tx.Exec(ctx, o.sql.drop, id)
		return tag.RowsAffected(), err
	})
}

func (o *Outbox) unpark(ctx context.Context, op, id string, change func(context.Context, pgx.Tx) (int64, error)) error {
	err := outbox.ErrNotParked
	if !strings.Contains(id, "\x00") {
		err = o.store.do(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
			return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
				n, err := change(ctx, tx)
				if err == nil && n == 0 {
					err = pgx.ErrNoRows
				}
				return err
			})
		})
	}
	if errors.Is(err, pgx.ErrNoRows) {
		err = outbox.ErrNotParked
	}
	if err != nil {
		return fmt.Errorf("%s %q: %w", op, id, err)
	}
	return nil
}

// OutboxNames returns "outbox" if the Outbox of the schema was ever used, and nothing else. With OpenOutbox it lets idemctl and the
// admin API look into it.
func (s *Store) OutboxNames(ctx context.Context) ([]string, error) {
	var used bool
	err := s.ask(ctx, func(ctx context.Context, conn *pgxpool.Conn) error {
		return conn.QueryRow(ctx, outboxStatementsFor(s.config.Schema).used).Scan(&used)
	})
	if err != nil || !used {
		return nil, err
	}
	return []string{outbox.DefaultBucket}, nil
}

// OpenOutbox returns the Outbox of the schema, whose name is "outbox".
func (s *Store) OpenOutbox(name string) (outbox.Inspector, error) {
	if name != outbox.DefaultBucket {
		return nil, fmt.Errorf("%w: the outbox of a schema in PostgreSQL has the name %q, there is no other", outbox.ErrInvalidConfig, outbox.DefaultBucket)
	}
	return NewOutbox(s)
}
