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

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemkafka"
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
	brokers, stopBrokers, err := startBrokers() // in brokers.go; a service has the addresses of real ones
	if err != nil {
		return err
	}
	defer stopBrokers()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	defer client.Close()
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

	// The order and its event commit together. A relay takes the event to Kafka.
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
	relay, err := outbox.NewRelay(events, idemkafka.Publisher(client, func(outbox.Event) string { return "orders" }), logged)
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
	consumer := []kgo.Opt{kgo.SeedBrokers(brokers...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}
	return idemkafka.Consume(ctx, consumer, func(ctx context.Context, id string, r *kgo.Record) error {
		outcome, err := billing.Handle(ctx, id, func(ctx context.Context, tx *idem.Tx) error {
			return tx.Bucket("bills").Put([]byte(id), r.Value)
		})
		fmt.Println(id, outcome, err)
		return err
	}, idemkafka.DeadLetters(client, "dead-orders"), logged)
}
