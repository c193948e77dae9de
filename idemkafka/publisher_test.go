package idemkafka_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/idembolt/idem/idemkafka"
	"github.com/idembolt/idem/outbox"
)

func TestPublisher(t *testing.T) {
	t.Parallel()
	address, _ := startBroker(t, 0, t.TempDir())
	publish := idemkafka.Publisher(newClient(t, address), topic)
	e := outbox.Event{ID: "e-1", AggregateType: "order", AggregateID: "o-1", Type: "Placed", Payload: []byte("{}"), TraceID: "trace"}
	require.NoError(t, publish(t.Context(), e))
	record := newClient(t, address, kgo.ConsumeTopics("orders")).PollFetches(t.Context()).Records()[0]
	require.Equal(t, "o-1", string(record.Key))
	require.Equal(t, "{}", string(record.Value))
	require.Equal(t, e.MessageHeaders(), headersOf(record))
}

// TestPublisherErrors: what is the event's fault leads to its being parked, what is the brokers' does not.
func TestPublisherErrors(t *testing.T) {
	t.Parallel()
	address, stopBroker := startBroker(t, 0, t.TempDir())
	client := newClient(t, address, kgo.ProducerBatchMaxBytes(2000))
	unavailable := func(topic string, payload int, limit time.Duration) bool {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		var failure *outbox.Failure
		publish := idemkafka.Publisher(client, func(outbox.Event) string { return topic })
		outbox.Settings{}.Attempt(ctx, publish, outbox.Event{ID: "e-1", AggregateID: "o-1", Payload: make([]byte, payload)}, func(f *outbox.Failure) { failure = f })
		require.NotNil(t, failure)
		require.Equal(t, !failure.Unavailable, failure.Counted)
		return failure.Unavailable
	}
	require.False(t, unavailable("orders", 5000, time.Minute), "too large")
	require.True(t, unavailable("none", 1, time.Second), "there is no such topic")
	stopBroker()
	require.True(t, unavailable("orders", 1, time.Second), "the brokers are gone")
}
