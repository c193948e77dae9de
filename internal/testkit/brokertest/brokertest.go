// Package brokertest holds the adapters of brokers to what their READMEs say: an event has its effect once, whatever happens on its way.
package brokertest

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/idembolt/idem/outbox"
)

// Adapter is what Exercise tests.
type Adapter struct {
	// Start starts a broker on a port, or on any if that is 0, with what an earlier one has stored in the folder. It is stopped at the
	// end of the test at the latest.
	Start func(t *testing.T, port int, dir string) (address string, stop func())
	// Connect is called for each process, or for what stands for one.
	Connect func(address string, network *Network) (Broker, error)
	// Patience is how long the broker waits for a consumer that is silent, before it delivers the message to another one.
	Patience time.Duration
	// StoresOnce: the broker drops what a relay publishes again.
	StoresOnce bool
	// Answers: the adapter itself tells the broker what becomes of a message. So none is delivered again that was handled, or while
	// it is being handled, and deaths are counted.
	Answers bool
	// FirstPosition is the id without a suffix of the first message of PublishBare.
	FirstPosition string
	// Largest is a payload size that PublishBare can write but a dead letter cannot hold.
	Largest int
}

// Broker is an adapter at work, with a connection of its own.
type Broker struct {
	// Publish is for the relay.
	Publish func(context.Context, outbox.Event) error
	// Consume has the messages handled until ctx ends. The adapter publishes its dead letters.
	Consume func(ctx context.Context, handle Handler, opts ...outbox.RelayOption) error
	// DeadLetter waits until there are so many dead letters. It returns the last one's headers and what puts it back among the messages.
	DeadLetter func(ctx context.Context, n int) (headers map[string]string, putBack func() error, err error)
	// PublishBare writes a message without an id. Only Faults needs it.
	PublishBare func(ctx context.Context, payload []byte) error
	// Recreate replaces the topic with an empty one of the same name. Only Faults needs it.
	Recreate func(context.Context) error
}

// Handler gets the id that the adapter has found for a message.
type Handler func(ctx context.Context, id string) error

// Exercise runs all tests. TestMain must call Main.
func Exercise(t *testing.T, a Adapter) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, Adapter)
	}{
		{"killed", testKilled}, {"deadly message", testDeadly}, {"poison", testPoison}, {"redelivery while the handler runs", testRedelivery},
		{"handler slower than the broker's patience", testSlowHandler}, {"lost answer", testLostAnswer}, {"stop", testStop},
		{"handler cut off by a stop", testCutOff}, {"unfinished work", testUnfinished},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			test.run(t, a)
		})
	}
}

// soon makes a message that has failed wait for less time than a test may take.
var soon = outbox.WithBackoff(time.Millisecond, 50*time.Millisecond)

func (a Adapter) connect(t *testing.T, address string) (Broker, *Network) {
	t.Helper()
	network := new(Network)
	broker, err := a.Connect(address, network)
	if err != nil {
		t.Fatal(err)
	}
	return broker, network
}

// start starts a broker without messages, and returns what stops it and starts it anew with all that it has stored.
func (a Adapter) start(t *testing.T) (address string, restart func()) {
	t.Helper()
	dir := t.TempDir()
	address, stop := a.Start(t, 0, dir)
	port, err := strconv.Atoi(address[strings.LastIndex(address, ":")+1:])
	if err != nil {
		t.Fatal(err)
	}
	return address, func() {
		stop()
		_, stop = a.Start(t, port, dir)
	}
}

func event(id string) outbox.Event {
	return outbox.Event{ID: id, AggregateType: "order", AggregateID: "o-1", Type: "Placed", Payload: []byte(id)}
}

func publish(t *testing.T, broker Broker, ids ...string) {
	t.Helper()
	for _, id := range ids {
		if err := broker.Publish(t.Context(), event(id)); err != nil {
			t.Fatal(err)
		}
	}
}

// consume consumes until stop is called, which returns when that has ended.
func consume(t *testing.T, broker Broker, handle Handler, opts ...outbox.RelayOption) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var consuming sync.WaitGroup
	consuming.Go(func() {
		if err := broker.Consume(ctx, handle, append([]outbox.RelayOption{soon}, opts...)...); err != nil {
			t.Error(err)
		}
	})
	return func() { cancel(); consuming.Wait() }
}
