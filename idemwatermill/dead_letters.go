package idemwatermill

import (
	"cmp"
	"context"
	"maps"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/protocol/deadletter"
)

// DeadLetter keeps a message that cannot be handled, for a person. The message is acknowledged when the error is nil. See DeadLetters.
type DeadLetter func(ctx context.Context, msg *message.Message, reason error) error

// DeadLetters returns a DeadLetter that publishes messages to a topic, with inbox.HeaderID, HeaderReason and HeaderSource besides their own metadata.
// To have one handled after all publish it with its metadata to its old topic: it is the same message there, and other handlers, who
// have handled it, do not do so again.
//
// A letter that is too large is published in parts, marked with inbox.HeaderOmitted. The README describes them.
func DeadLetters(publisher message.Publisher, topic string) DeadLetter {
	return func(ctx context.Context, msg *message.Message, reason error) error {
		whole := deadletter.New(ID(msg), message.SubscribeTopicFromCtx(ctx)+"/"+msg.UUID, reason, msg.Payload)
		publish := func(l deadletter.Letter) error {
			// A new UUID fits every schema, and no broker drops it as a duplicate.
			letter := message.NewMessage(watermill.NewUUID(), l.Payload)
			if !l.Bare {
				maps.Copy(letter.Metadata, msg.Metadata)
			}
			maps.Copy(letter.Metadata, l.Headers)
			letter.SetContext(ctx)
			return publisher.Publish(topic, letter)
		}
		var last deadletter.Letter
		var lastErr error
		err := whole.Publish(func(l deadletter.Letter) error {
			last, lastErr = l, publish(l)
			return lastErr
		}, func(error) bool { return ctx.Err() == nil }) // Watermill does not classify errors
		if err != nil || lastErr == nil {
			return err
		}
		// The broker has the payload but refused the metadata. That was an outage, unless it
		// accepts the same letter without the metadata.
		last.Bare = true
		return publish(last)
	}
}

// ID returns the id of a message for inbox.Inbox.Handle, the same of idempg, or idem.Do: its UUID, or "id" of its metadata if it was not published by
// Watermill, but by an outbox.
func ID(msg *message.Message) string {
	return inbox.ID(cmp.Or(msg.Metadata.Get(inbox.HeaderID), msg.UUID, msg.Metadata.Get("id")))
}
