package rabbitmq

import (
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
)

// handlerConfig gives a handler one queue per topic, such as orders_billing.
func handlerConfig(url, handler string) amqp.Config {
	config := amqp.NewDurablePubSubConfig(url, amqp.GenerateQueueNameTopicNameWithSuffix(handler))
	config.Publish.ConfirmDelivery = true
	return config
}
