package rabbitmq

import (
	"context"
	"errors"
	"log/slog"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/idembolt/idem/idemwatermill"
	"github.com/idembolt/idem/outbox"
)

// serve publishes events to RabbitMQ and delivers them to bill until ctx ends.
func serve(ctx context.Context, url string, events *outbox.Outbox, bill message.NoPublishHandlerFunc) (err error) {
	logger := watermill.NewStdLogger(false, false)
	config := amqp.NewDurableQueueConfig(url)
	config.Publish.ConfirmDelivery = true // otherwise a crash of the broker loses events
	publisher, err := amqp.NewPublisher(config, logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, publisher.Close()) }()
	subscriber, err := amqp.NewSubscriber(config, logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, subscriber.Close()) }()

	// RabbitMQ confirms and discards a message that has no queue, so declare every queue first.
	for _, topic := range []string{"orders", "dead-orders"} {
		if err := subscriber.SubscribeInitialize(topic); err != nil {
			return err
		}
	}

	logged := outbox.WithLogger(slog.Default().Handler())
	relay, err := outbox.NewRelay(events, idemwatermill.Publisher(publisher, func(outbox.Event) string { return "orders" }, nil), logged)
	if err != nil {
		return err
	}
	once, err := idemwatermill.Middleware(idemwatermill.DeadLetters(publisher, "dead-orders"), logged)
	if err != nil {
		return err
	}
	router, err := message.NewRouter(message.RouterConfig{}, logger)
	if err != nil {
		return err
	}
	router.AddMiddleware(once)
	router.AddConsumerHandler("billing", "orders", subscriber, bill)

	routed := make(chan error, 1)
	go func() { routed <- router.Run(context.WithoutCancel(ctx)) }()
	select {
	case <-router.Running():
	case err := <-routed:
		return err
	}
	defer func() { err = errors.Join(err, router.Close(), <-routed) }()
	return relay.Run(ctx)
}
