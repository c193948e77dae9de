package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/stores/capability"
	"github.com/idembolt/idem/outbox"
)

// Outboxes are the outboxes of a store, each known by its bucket: see outbox.WithBucket. An empty name is that of
// outbox.DefaultBucket.
type Outboxes interface {
	// OutboxStats returns what is in these outboxes, or in all that the store has if none is named.
	OutboxStats(ctx context.Context, buckets ...string) ([]OutboxStats, error)
	// OutboxEvents returns a page of events.
	OutboxEvents(ctx context.Context, q OutboxQuery) (OutboxPage, error)
	// RetryEvent and DropEvent are those of outbox.Outbox.
	RetryEvent(ctx context.Context, bucket, id string) error
	DropEvent(ctx context.Context, bucket, id string) error
	// DropWaitingEvent is [outbox.Outbox.DropWaiting].
	DropWaitingEvent(ctx context.Context, bucket, id string, number uint64) error
}

// OutboxStats is an outbox.Stats in JSON.
type OutboxStats struct {
	Bucket          string     `json:"bucket"`
	Waiting         uint64     `json:"waiting"`
	OldestCreatedAt *time.Time `json:"oldest_created_at"` // of those that wait; null if none does
	LagMS           *int64     `json:"lag_ms"`            // its age
	Error           *string    `json:"error"`             // why events wait; null if none of them has failed
	FailingSince    *time.Time `json:"failing_since"`     // see outbox.Stats
	Parked          uint64     `json:"parked"`
	Published       uint64     `json:"published"`
	FailedAttempts  uint64     `json:"failed_attempts"`
	// NoRelay reports that events wait and no relay runs. Error is then that of an earlier relay.
	NoRelay bool `json:"no_relay,omitempty"`
}

// OutboxEvent is an event of an outbox in JSON. What is absent is null. Times are UTC with microseconds.
type OutboxEvent struct {
	Number        uint64     `json:"number"` // the place in the order of commits; of a parked event the one it had
	ID            *string    `json:"id"`
	AggregateType *string    `json:"aggregate_type"`
	AggregateID   *string    `json:"aggregate_id"`
	Type          *string    `json:"type"`
	CreatedAt     *time.Time `json:"created_at"`
	TraceID       *string    `json:"trace_id"`
	Attempts      int        `json:"attempts"` // failures that count towards parking
	Error         *string    `json:"error"`    // see outbox.Entry.LastError
	FailingSince  *time.Time `json:"failing_since"`
	ParkedAt      *time.Time `json:"parked_at"`
	PayloadBytes  int        `json:"payload_bytes"`
	HeaderNames   []string   `json:"header_names"`
	Problem       *string    `json:"problem"` // why it cannot be read
	// Payload and Headers are there only if they were asked for.
	Payload *[]byte            `json:"payload,omitempty"`
	Headers *map[string]string `json:"headers,omitempty"`
}

// OutboxQuery selects events of an outbox.
type OutboxQuery struct {
	Bucket string
	// Parked selects the events that were parked, in the order of their ids, in place of those that wait, in the order of
	// their commits.
	Parked bool
	// ID selects parked events with this id. There is more than one if it was given twice.
	ID string
	// After is the Next of the page before, or the number of an event that waits.
	After string
	// Limit is how many events to return, at most 1000. 0 means that too.
	Limit int
	// Payloads asks for the payloads and the values of headers.
	Payloads bool
}

// OutboxPage is a part of a list. It may end early: when it took long, or what it holds is large.
type OutboxPage struct {
	Events []OutboxEvent `json:"events"`
	// Next is where to go on, or "" at the end.
	Next string `json:"next"`
}

// OutboxesOf returns the outboxes of a store, if one of its kind can have some: a *idem.BoltStore, a *idempg.Store, or one that is
// an Outboxes itself, such as a Client. It looks behind tiered and into both stores of a migration.
func (door) OutboxesOf(s idem.Store) (o Outboxes, ok bool) {
	if o, ok = capability.As[Outboxes](s); ok {
		return o, true
	}
	var kept keptOutboxes
	for _, s := range capability.All[idem.Store](s) {
		switch s := s.(type) {
		case *idem.BoltStore:
			kept = append(kept, fileOutboxes{s})
		case outboxKeeper:
			kept = append(kept, s)
		}
	}
	if kept == nil {
		return nil, false
	}
	return kept, true
}

func newOutboxStats(bucket string, s outbox.Stats) OutboxStats {
	in := OutboxStats{Bucket: bucket, Waiting: s.Depth, Parked: s.Parked, Published: s.Published, FailedAttempts: s.Failed}
	in.Error = optional(human.MaskURLs(s.LastError)) // earlier releases stored whole URLs
	if !s.FailingSince.IsZero() {
		in.FailingSince = &s.FailingSince
	}
	if !s.Oldest.IsZero() {
		lag := s.Lag.Milliseconds()
		in.OldestCreatedAt, in.LagMS = &s.Oldest, &lag
	}
	return in
}

// newOutboxEvent copies what it takes of the entry, whose payload would stay in memory else.
func newOutboxEvent(e *outbox.Entry, payloads bool) OutboxEvent {
	out := OutboxEvent{
		Number: e.Number, ID: optional(e.Event.ID), AggregateType: optional(e.Event.AggregateType), AggregateID: optional(e.Event.AggregateID),
		Type: optional(e.Event.Type), TraceID: optional(e.Event.TraceID), Attempts: e.Attempts, Error: optional(e.LastError),
		PayloadBytes: len(e.Event.Payload), HeaderNames: slices.AppendSeq([]string{}, maps.Keys(e.Event.Headers)),
	}
	slices.Sort(out.HeaderNames)
	if created := e.Event.CreatedAt; e.Event.AggregateType != "" { // bytes that are no event have no time
		out.CreatedAt = &created
	}
	if since := e.FailingSince; !since.IsZero() {
		out.FailingSince = &since
	}
	if parked := e.ParkedAt; !parked.IsZero() {
		out.ParkedAt = &parked
	}
	if e.Err != nil {
		out.Problem = optional(e.Err.Error())
	}
	if payloads {
		payload, headers := e.Event.Payload, e.Event.Headers
		if headers == nil {
			headers = map[string]string{}
		}
		out.Payload, out.Headers = &payload, &headers
	}
	return out
}
