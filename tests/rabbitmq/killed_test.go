package rabbitmq

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/inbox"
)

// TestKilledBroker kills RabbitMQ while it holds dead letters, a backlog and an unacknowledged message, and while the relay publishes.
func TestKilledBroker(t *testing.T) {
	broker := newServer(t)
	kill := broker.start(t)
	shop := newShop(t)

	const heldID = "175" // is billed before the kill, and acknowledged after it
	var heldDeliveries atomic.Int32
	killed := make(chan struct{})
	bill := func(msg *message.Message) error {
		err := shop.bill(msg)
		if msg.UUID == heldID {
			heldDeliveries.Add(1)
			select {
			case <-killed:
			case <-msg.Context().Done():
			}
		}
		return err
	}

	shop.place(t, 200)
	ctx, cancel := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	serving.Go(func() { assert.NoError(t, serve(ctx, broker.url(), shop.events, bill)) })
	defer serving.Wait()
	defer cancel()
	waitUntil(t, "the handler holds its message", func() bool { return heldDeliveries.Load() > 0 })

	shop.place(t, 700)
	waitUntil(t, "the broker has a backlog", func() bool { return shop.unpublished(t) <= 500 })
	kill()
	close(killed)
	t.Logf("%d events were unpublished at the kill", shop.unpublished(t))
	shop.place(t, 100)
	broker.start(t)
	waitUntil(t, "the outbox is empty", func() bool { return shop.unpublished(t) == 0 })

	// The queue delivers in order, so it is drained when one more event has been billed.
	shop.place(t, 1)
	last := shop.valid[len(shop.valid)-1]
	waitUntil(t, "the queue is drained", func() bool { return slices.Contains(shop.bills(t), last) })

	assert.ElementsMatch(t, shop.valid, shop.bills(t), "every valid event is billed once")
	assert.ElementsMatch(t, shop.poisoned, deadLetters(t, broker.url(), "dead-orders"), "every poison message is a dead letter")
	assert.Greater(t, heldDeliveries.Load(), int32(1), "the unacknowledged message is redelivered")
}

// deadLetters reads the dead letters without Watermill, and returns their distinct IDs. A lost acknowledgement repeats a letter.
func deadLetters(t *testing.T, url, queue string) (ids []string) {
	t.Helper()
	conn, err := amqp091.Dial(url)
	require.NoError(t, err)
	defer func() { assert.NoError(t, conn.Close()) }()
	channel, err := conn.Channel()
	require.NoError(t, err)
	for {
		letter, found, err := channel.Get(queue, true)
		require.NoError(t, err)
		if !found {
			slices.Sort(ids)
			return slices.Compact(ids)
		}
		if letter.Headers[inbox.HeaderOmitted] != nil {
			continue // after an outage, parts may precede the whole letter
		}
		id, _ := letter.Headers[inbox.HeaderID].(string)
		if id == "" && len(letter.Body) == 0 {
			continue // watermill-amqp can deliver an empty message when its channel closes
		}
		assert.Equal(t, poison, string(letter.Body))
		assert.Contains(t, letter.Headers[inbox.HeaderReason], errMalformed.Error())
		ids = append(ids, id)
	}
}
