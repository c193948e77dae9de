// Command example places an order and bills it once, however often it is run or killed.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"sync"

	"github.com/nats-io/nats.go"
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
	url, stopServer, err := startServer() // in server.go; a service uses the URL of its own server
	if err != nil {
		return err
	}
	defer stopServer()
	conn, err := nats.Connect(url, nats.MaxReconnects(-1)) // by default, the client gives up after two minutes
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	for name, subjects := range map[string]string{"ORDERS": "orders.>", "DEAD": "dead.>"} {
		if _, err := js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{subjects}}); err != nil {
			return err
		}
	}
	consumer, err := js.CreateOrUpdateConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "billing", AckPolicy: jetstream.AckExplicitPolicy})
	if err != nil {
		return err
	}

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
	billing, err := inbox.New(guard, "billing") // names this handler, not the subject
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
		outcome, err := billing.Handle(ctx, id, func(ctx context.Context, tx *idem.Tx) error {
			if _, err := strconv.Atoi(string(msg.Data())); err != nil {
				return idem.Permanent(err) // a malformed amount becomes a dead letter
			}
			return tx.Bucket("bills").Put([]byte(id), msg.Data())
		})
		fmt.Println(id, outcome, err)
		return err
	}, idemnats.DeadLetters(js, "dead.orders"), logged)
}
