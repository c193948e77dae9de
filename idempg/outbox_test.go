package idempg_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/outbox"
)

func newOutbox(t testing.TB, store *idempg.Store, opts ...idempg.OutboxOption) *idempg.Outbox {
	t.Helper()
	o, err := idempg.NewOutbox(store, opts...)
	require.NoError(t, err)
	return o
}

// freshOutbox returns one in a schema of its own.
func freshOutbox(t testing.TB, opts ...idempg.OutboxOption) *idempg.Outbox {
	t.Helper()
	pool := sharedPool(t)
	return newOutbox(t, open(t, pool, idempg.Config{Schema: newSchema(t, pool)}), opts...)
}

// event returns one whose aggregate and payload are known by its id.
func event(aggregate string, n int) outbox.Event {
	return outbox.Event{ID: fmt.Sprint(aggregate, "-", n), AggregateType: "order", AggregateID: aggregate, Type: "Changed", Payload: fmt.Append(nil, n)}
}

func appendEvents(t testing.TB, o *idempg.Outbox, events ...outbox.Event) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), sharedPool(t), func(tx pgx.Tx) error { return o.Append(t.Context(), tx, events...) }))
}

// startRelay runs a relay until the test ends, or stop is called.
func startRelay(t testing.TB, o *idempg.Outbox, publish func(context.Context, outbox.Event) error, opts ...outbox.RelayOption) (stop func()) {
	t.Helper()
	relay, err := idempg.NewRelay(o, publish, opts...)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// broker keeps what it gets.
type broker struct {
	mu     sync.Mutex
	events []outbox.Event
}

func (b *broker) publish(_ context.Context, e outbox.Event) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.events = append(b.events, e)
	return nil
}

func (b *broker) ids() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	ids := make([]string, len(b.events))
	for i, e := range b.events {
		ids[i] = e.ID
	}
	return ids
}

func stats(t testing.TB, o *idempg.Outbox) outbox.Stats {
	t.Helper()
	s, err := o.Stats(t.Context())
	require.NoError(t, err)
	return s
}

// drained waits until nothing waits to be published.
func drained(t testing.TB, o *idempg.Outbox) {
	t.Helper()
	require.Eventually(t, func() bool { return stats(t, o).Depth == 0 }, time.Minute, 5*time.Millisecond)
}

// TestOutbox: an event arrives as it was appended, if its transaction has committed.
func TestHasRelay(t *testing.T) {
	t.Parallel()
	o := freshOutbox(t)
	has := func() bool {
		has, err := o.HasRelay(t.Context())
		require.NoError(t, err)
		return has
	}
	require.False(t, has())
	stop := startRelay(t, o, new(broker).publish)
	appendEvents(t, o, event("a", 1))
	drained(t, o)
	require.True(t, has())
	stop()
	require.False(t, has())
}

func TestOutbox(t *testing.T) {
	o := freshOutbox(t)
	var got broker
	stop := startRelay(t, o, got.publish)
	full := outbox.Event{
		AggregateType: "order", AggregateID: "ö-1", Type: "Placed", Payload: []byte{0, 0xff},
		Headers: map[string]string{"a": "ä\n"}, TraceID: "trace", CreatedAt: time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC),
	}
	bare := outbox.Event{ID: "bare", AggregateType: "order", AggregateID: "ö-1", Type: "Paid"}
	gone := errors.New("no")
	require.ErrorIs(t, pgx.BeginFunc(t.Context(), sharedPool(t), func(tx pgx.Tx) error {
		return errors.Join(o.Append(t.Context(), tx, event("a", 1)), gone)
	}), gone)
	appendEvents(t, o, full, bare)
	drained(t, o)
	stop()
	require.Len(t, got.events, 2)
	require.Len(t, got.events[0].ID, 36, "a UUID")
	full.ID = got.events[0].ID
	require.Equal(t, full, got.events[0])
	require.WithinDuration(t, time.Now(), got.events[1].CreatedAt, time.Minute)
	bare.CreatedAt = got.events[1].CreatedAt
	require.Equal(t, bare, got.events[1])
	require.Equal(t, outbox.Stats{Published: 2}, stats(t, o))
}
