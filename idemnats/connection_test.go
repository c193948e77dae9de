package idemnats_test

import (
	"context"
	"errors"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemnats"
	"github.com/idembolt/idem/outbox"
)

// publishers returns every call that publishes, each to a subject that no stream has. It leaves one message in ORDERS.
func publishers(t *testing.T, js jetstream.JetStream) map[string]func() error {
	t.Helper()
	_, err := js.Publish(t.Context(), "orders.Placed", nil)
	require.NoError(t, err)
	msg, err := newConsumer(t, js, jetstream.ConsumerConfig{Durable: "shipping"}).Next()
	require.NoError(t, err)
	publish := idemnats.Publisher(js, func(outbox.Event) string { return "missing" })
	return map[string]func() error{
		"Publisher":   func() error { return publish(t.Context(), outbox.Event{ID: "e-1"}) },
		"DeadLetters": func() error { return idemnats.DeadLetters(js, "missing")(t.Context(), msg, errors.New("malformed")) },
	}
}

// TestMissingStreamFreesWorker counts requests, because the client sleeps in the worker before each of its own retries.
func TestMissingStreamFreesWorker(t *testing.T) {
	t.Parallel()
	js, _ := newStream(t)
	for name, publish := range publishers(t, js) {
		before := js.Conn().Stats().OutMsgs
		require.ErrorIs(t, publish(), jetstream.ErrNoStreamResponse, name)
		require.Equal(t, before+1, js.Conn().Stats().OutMsgs, name)
	}
}

func TestClosedConnectionNamesSetting(t *testing.T) {
	t.Parallel()
	js, _ := newStream(t)
	calls := publishers(t, js)
	consumer := newConsumer(t, js, billing)
	calls["Consume"] = func() error {
		return idemnats.Consume(t.Context(), consumer, func(context.Context, string, jetstream.Msg) error {
			js.Conn().Close()
			return nil
		}, idemnats.DeadLetters(js, "dead.orders"))
	}
	// The connection closes during the first call, and is already closed for the others.
	for _, name := range []string{"Consume", "Consume", "Publisher", "DeadLetters"} {
		err := calls[name]()
		require.ErrorIs(t, err, nats.ErrConnectionClosed, name)
		require.ErrorContains(t, err, "nats.MaxReconnects(-1)", name)
	}
}
