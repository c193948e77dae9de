package idemnats_test

import (
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemnats"
	"github.com/idembolt/idem/outbox"
)

// newStream returns the stream ORDERS of a server of its own.
func newStream(t *testing.T) (jetstream.JetStream, jetstream.Stream) {
	t.Helper()
	address, _ := startServer(t, 0, t.TempDir())
	conn, err := nats.Connect(address, nats.MaxReconnects(-1))
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	require.NoError(t, err)
	stream, err := js.CreateStream(t.Context(), orders)
	require.NoError(t, err)
	return js, stream
}

func TestPublisher(t *testing.T) {
	t.Parallel()
	js, stream := newStream(t)
	publish := idemnats.Publisher(js, subject)
	e := outbox.Event{
		ID: "e-1", AggregateType: "order", AggregateID: "o-1", Type: "Placed", Payload: []byte("{}"),
		Headers: map[string]string{"Region": "ä b"}, TraceID: "trace",
	}
	for range 2 { // the second time it is there
		require.NoError(t, publish(t.Context(), e))
	}
	info, err := stream.Info(t.Context())
	require.NoError(t, err)
	require.Equal(t, uint64(1), info.State.Msgs)
	msg, err := stream.GetMsg(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, "orders.Placed", msg.Subject)
	require.Equal(t, e.Payload, msg.Data)
	require.Equal(t, nats.Header{
		"Nats-Msg-Id": {"e-1"}, "id": {"e-1"}, "eventType": {"Placed"}, "aggregatetype": {"order"}, "aggregateid": {"o-1"},
		"traceid": {"trace"}, "Region": {"ä b"},
	}, msg.Header)
}

// TestPublisherErrors: what is the event's fault leads to its being parked, what is the server's does not.
func TestPublisherErrors(t *testing.T) {
	t.Parallel()
	js, stream := newStream(t)
	publish := idemnats.Publisher(js, subject)
	unavailable := func(change func(*outbox.Event)) bool {
		e := outbox.Event{ID: "e-1", AggregateType: "order", AggregateID: "o-1", Type: "Placed"}
		change(&e)
		var failure *outbox.Failure
		outbox.Settings{}.Attempt(t.Context(), publish, e, func(f *outbox.Failure) { failure = f })
		require.NotNil(t, failure)
		require.Equal(t, !failure.Unavailable, failure.Counted)
		return failure.Unavailable
	}
	for name, change := range map[string]func(*outbox.Event){
		"larger than the stream allows": func(e *outbox.Event) { e.Payload = make([]byte, 2000) },
		"no subject":                    func(e *outbox.Event) { e.Type = "Order placed" },
		"no header's name":              func(e *outbox.Event) { e.Headers = map[string]string{"a b:": "c"} },
		"an id that would change":       func(e *outbox.Event) { e.ID = "e-1 " },
		"lines":                         func(e *outbox.Event) { e.Headers = map[string]string{"a": "b\nc"} },
	} {
		require.False(t, unavailable(change), name)
	}
	require.NoError(t, js.DeleteStream(t.Context(), stream.CachedInfo().Config.Name))
	require.True(t, unavailable(func(*outbox.Event) {}), "the stream is gone")
	js.Conn().Close()
	require.True(t, unavailable(func(*outbox.Event) {}), "the connection is gone")
}
