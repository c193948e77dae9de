package rabbitmq

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemwatermill"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/outbox"
)

// TestRefusals has a classic queue reject messages, and counts what arrives.
func TestRefusals(t *testing.T) {
	broker := newServer(t)
	require.NoError(t, os.WriteFile(filepath.Join(broker.dir, "rabbitmq.conf"), []byte("max_message_size = 4096\n"), 0o600))
	broker.start(t)
	channel, publisher := openChannel(t, broker), newPublisher(t, broker)

	t.Run("full", func(t *testing.T) {
		const capacity = 100
		_, err := channel.QueueDeclare("full", true, false, false, false, amqp091.Table{"x-max-length": capacity, "x-overflow": "reject-publish"})
		require.NoError(t, err)
		full := newDestination(t, publisher, channel, "full")
		for range capacity {
			require.NoError(t, full.Publish(t.Context(), outbox.Event{ID: "filler"}))
		}
		brokertest.Outage(t, full, func() {
			_, err := channel.QueuePurge("full", false)
			require.NoError(t, err)
		})
	})
	t.Run("too large", func(t *testing.T) {
		_, err := channel.QueueDeclare("small", true, false, false, false, nil)
		require.NoError(t, err)
		small := newDestination(t, publisher, channel, "small")
		large := outbox.Event{ID: "large", Payload: make([]byte, 5000)}
		// The publisher reports only a missing confirmation, so the event waits as in an outage.
		var failure *outbox.Failure
		outbox.Settings{}.Attempt(t.Context(), small.Publish, large, func(f *outbox.Failure) { failure = f })
		require.NotNil(t, failure)
		require.True(t, failure.Unavailable)
		require.NoError(t, small.Publish(t.Context(), outbox.Event{ID: "next"}))
		require.Equal(t, []string{"next"}, small.Stored())
	})
}

func openChannel(t *testing.T, broker server) *amqp091.Channel {
	t.Helper()
	conn, err := amqp091.Dial(broker.url())
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, conn.Close()) })
	channel, err := conn.Channel()
	require.NoError(t, err)
	return channel
}

// newPublisher has the recipe's configuration.
func newPublisher(t *testing.T, broker server) message.Publisher {
	t.Helper()
	config := amqp.NewDurableQueueConfig(broker.url())
	config.Publish.ConfirmDelivery = true
	publisher, err := amqp.NewPublisher(config, watermill.NopLogger{})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, publisher.Close()) })
	return publisher
}

// newDestination publishes to an existing queue.
func newDestination(t *testing.T, publisher message.Publisher, channel *amqp091.Channel, queue string) brokertest.Destination {
	t.Helper()
	keep := idemwatermill.DeadLetters(publisher, queue)
	return brokertest.Destination{
		Publish: idemwatermill.Publisher(publisher, func(outbox.Event) string { return queue }, nil),
		Reject: func(ctx context.Context, id string, attempt brokertest.Attempt, opts ...outbox.RelayOption) error {
			once, err := idemwatermill.Middleware(func(ctx context.Context, msg *message.Message, reason error) error {
				return attempt(ctx, func(ctx context.Context) error { return keep(ctx, msg, reason) })
			}, opts...)
			if err != nil {
				return err
			}
			msg := message.NewMessage(id, []byte(poison))
			msg.SetContext(ctx)
			_, err = once(func(*message.Message) ([]*message.Message, error) { return nil, brokertest.ErrRejected })(msg)
			return err
		},
		Stored: func() []string { return storedIDs(t, channel, queue) },
	}
}

// storedIDs empties a queue, and returns the IDs of its events and whole dead letters.
func storedIDs(t *testing.T, channel *amqp091.Channel, queue string) (ids []string) {
	t.Helper()
	for {
		msg, found, err := channel.Get(queue, true)
		require.NoError(t, err)
		if !found {
			return ids
		}
		for _, header := range []string{inbox.HeaderID, "id"} {
			id, ok := msg.Headers[header].(string)
			if ok && msg.Headers[inbox.HeaderOmitted] == nil {
				ids = append(ids, id)
			}
		}
	}
}
