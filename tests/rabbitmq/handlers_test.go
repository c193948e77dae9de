package rabbitmq

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemwatermill"
)

// TestTwoHandlers follows the README's advice for handlers that each need every message.
func TestTwoHandlers(t *testing.T) {
	broker := newServer(t)
	broker.start(t)
	logger := watermill.NopLogger{}
	publisher, err := amqp.NewPublisher(handlerConfig(broker.url(), "billing"), logger)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, publisher.Close()) })
	once, err := idemwatermill.Middleware(idemwatermill.DeadLetters(publisher, "dead-orders"))
	require.NoError(t, err)
	router, err := message.NewRouter(message.RouterConfig{}, logger)
	require.NoError(t, err)
	router.AddMiddleware(once)

	billing, shipping := &recorder{rejects: "1"}, &recorder{rejects: "2"}
	router.AddConsumerHandler("billing", "orders", subscribe(t, broker, "billing", "orders", "dead-orders"), billing.handle)
	router.AddConsumerHandler("shipping", "orders", subscribe(t, broker, "shipping", "orders"), shipping.handle)
	var routing sync.WaitGroup
	routing.Go(func() { assert.NoError(t, router.Run(context.WithoutCancel(t.Context()))) })
	defer routing.Wait()
	defer func() { assert.NoError(t, router.Close()) }()

	// Both dead letters are stored before message 3 is delivered, so one that returned would precede message 4.
	ids := []string{"1", "2", "3", "4"}
	for _, id := range ids {
		require.NoError(t, publisher.Publish("orders", message.NewMessage(id, []byte(poison))))
		waitUntil(t, "both handlers have message "+id, func() bool {
			return slices.Contains(billing.deliveries(), id) && slices.Contains(shipping.deliveries(), id)
		})
	}
	require.Equal(t, ids, billing.deliveries())
	require.Equal(t, ids, shipping.deliveries())
	require.Equal(t, []string{"1", "2"}, deadLetters(t, broker.url(), "dead-orders_billing"))
}

// subscribe creates a handler's subscriber, and declares its queues for the topics.
func subscribe(t *testing.T, broker server, handler string, topics ...string) *amqp.Subscriber {
	t.Helper()
	subscriber, err := amqp.NewSubscriber(handlerConfig(broker.url(), handler), watermill.NopLogger{})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, subscriber.Close()) })
	for _, topic := range topics {
		require.NoError(t, subscriber.SubscribeInitialize(topic))
	}
	return subscriber
}

// recorder is a handler that lists its deliveries, and fails permanently for one ID.
type recorder struct {
	rejects string

	mu  sync.Mutex
	ids []string
}

func (r *recorder) handle(msg *message.Message) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := idemwatermill.ID(msg)
	r.ids = append(r.ids, id)
	if id == r.rejects {
		return idem.Permanent(errMalformed)
	}
	return nil
}

func (r *recorder) deliveries() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ids)
}
