// Command example places an order and bills it once, however often it is run or killed.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemwatermill"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) (err error) {
	guard, err := idem.Open("orders.db")
	if err != nil {
		return err
	}
	defer guard.Close()
	store, err := guard.BoltStore()
	if err != nil {
		return err
	}
	events, err := outbox.New(store)
	if err != nil {
		return err
	}
	billing, err := inbox.New(guard, "billing") // names the handler, not the topic
	if err != nil {
		return err
	}

	// Publish must not return while the broker can still lose the message. This broker stores nothing, so it waits for the handler.
	// It discards dead letters, because nothing subscribes to them. See "Broker requirements" in the README.
	broker := gochannel.NewGoChannel(gochannel.Config{BlockPublishUntilSubscriberAck: true}, watermill.NopLogger{})
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NewStdLogger(false, false))
	if err != nil {
		return err
	}
	logged := outbox.WithLogger(slog.Default().Handler()) // logs why events are delayed
	once, err := idemwatermill.Middleware(idemwatermill.DeadLetters(broker, "dead-orders"), logged)
	if err != nil {
		return err
	}
	router.AddMiddleware(once)

	// The bill and the mark that the message was handled commit together.
	router.AddConsumerHandler("billing", "orders", broker, func(msg *message.Message) error {
		id := idemwatermill.ID(msg)
		outcome, err := billing.Handle(msg.Context(), id, func(ctx context.Context, tx *idem.Tx) error {
			return tx.Bucket("bills").Put([]byte(id), msg.Payload)
		})
		fmt.Println(id, outcome, err)
		return err
	})

	routed := make(chan error, 1)
	go func() { routed <- router.Run(context.WithoutCancel(ctx)) }()
	defer func() { // after the relay, which waits for what it has published
		err = errors.Join(err, router.Close(), <-routed)
	}()
	<-router.Running() // before that this broker would lose the event

	// The order and its event commit together. A relay takes the event to the broker.
	if err := store.Update(ctx, func(tx *idem.Tx) error {
		event := outbox.Event{ID: "o-17-placed", AggregateType: "order", AggregateID: "o-17", Type: "placed", Payload: []byte("120")}
		if err := tx.Bucket("orders").Put([]byte("o-17"), event.Payload); err != nil {
			return err
		}
		return events.Append(tx, event)
	}); err != nil {
		return err
	}
	relay, err := outbox.NewRelay(events, idemwatermill.Publisher(broker, func(outbox.Event) string { return "orders" }, nil), logged)
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}
