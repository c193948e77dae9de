// Package idemwatermill takes events from an outbox to whatever Watermill publishes to, and has a router handle each message once. The README
// has a program that does both.
package idemwatermill

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/outbox"
)

// Publisher returns the publish function of an outbox.Relay, or of one of idempg, that hands an event to a publisher of Watermill. The message's UUID
// is the event's id, its metadata are those of outbox.Event.MessageHeaders; "aggregateid" is the one to partition by where order counts.
// The publisher must return when the broker has the message for good.
//
// refused tells errors that are an event's fault from those of the broker, which Watermill cannot: an event that is refused is tried again and
// then parked, all others wait, in order, until the broker takes them. If it is nil, all errors are the broker's.
func Publisher(publisher message.Publisher, topic func(outbox.Event) string, refused func(error) bool) func(context.Context, outbox.Event) error {
	return func(ctx context.Context, e outbox.Event) error {
		msg := message.NewMessage(e.ID, e.Payload)
		msg.Metadata = e.MessageHeaders()
		msg.SetContext(ctx)
		err := publisher.Publish(topic(e), msg)
		if err != nil && (refused == nil || !refused(err)) {
			return outbox.Unavailable(err)
		}
		return rules.BlameEvent(err)
	}
}
