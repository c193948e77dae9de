// Command example places an order and bills it once, however often it is run or killed.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"sync"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemnats"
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

func run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	js, consumer, stopServer, err := startServer(ctx) // in server.go; a service connects to one that is there
	if err != nil {
		return err
	}
	defer stopServer()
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
	billing, err := inbox.New(guard, "billing")
	if err != nil {
		return err
	}

	// The order and its event commit together. A relay takes the event to NATS.
	if err := store.Update(ctx, func(tx *idem.Tx) error {
		event := outbox.Event{ID: "o-17-placed", AggregateType: "order", AggregateID: "o-17", Type: "placed", Payload: []byte("120")}
		if err := tx.Bucket("orders").Put([]byte("o-17"), event.Payload); err != nil {
			return err
		}
		return events.Append(tx, event)
	}); err != nil {
		return err
	}
	logged := outbox.WithLogger(slog.Default().Handler()) // logs why events are delayed
	relay, err := outbox.NewRelay(events, idemnats.Publisher(js, func(e outbox.Event) string { return "orders." + e.Type }), logged)
	if err != nil {
		return err
	}
	var relaying sync.WaitGroup
	defer func() { stop(); relaying.Wait() }()
	relaying.Go(func() {
		if err := relay.Run(ctx); err != nil {
			log.Print(err)
		}
	})

	// The bill and the mark that the message was handled commit together.
	return idemnats.Consume(ctx, consumer, func(ctx context.Context, id string, msg jetstream.Msg) error {
		outcome, err := billing.Handle(ctx, id, func(_ context.Context, tx *idem.Tx) error {
			return tx.Bucket("bills").Put([]byte(id), msg.Data())
		})
		fmt.Println(id, outcome, err)
		return err
	}, idemnats.DeadLetters(js, "dead.orders"), logged)
}
