package idemnats

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/idembolt/idem/internal/protocol/deadletter"
)

// DeadLetter keeps a message that cannot be handled, for a person: the consumer does not get it any more. After an error it is delivered
// again. See DeadLetters.
type DeadLetter func(ctx context.Context, msg jetstream.Msg, reason error) error

// DeadLetters returns a DeadLetter that publishes messages to a subject, which a stream must hold, but not one that the consumer gets. They have
// the headers inbox.HeaderID, HeaderReason and HeaderSource besides their own. To have one handled after all publish it with its headers to
// its old subject: it is the same message there, and other consumers, who have handled it, do not do so again.
//
// A letter that is too large is published in parts, marked with inbox.HeaderOmitted. The README describes them.
func DeadLetters(js jetstream.JetStream, subject string) DeadLetter {
	return func(ctx context.Context, msg jetstream.Msg, reason error) error {
		meta, err := msg.Metadata()
		if err != nil {
			return err
		}
		whole := deadletter.New(idOf(msg, meta), placeOf(meta)+" "+msg.Subject(), reason, msg.Data())
		return whole.Publish(func(l deadletter.Letter) error {
			letter := nats.NewMsg(subject)
			letter.Data = l.Payload
			for name, values := range msg.Headers() {
				if !l.Bare && !strings.HasPrefix(name, "Nats-") { // those were meant for the stream that the message was in
					letter.Header[name] = values
				}
			}
			for name, value := range l.Headers {
				letter.Header.Set(name, value)
			}
			// By its place the letter is kept once, but again if the message was put back and has failed there, too.
			id := fmt.Sprintf("dead/%s/%s+%d", deliveryOf(meta), l.Headers[deadletter.HeaderOffset], len(l.Payload))
			if err := publishOnce(ctx, js, letter, id); err != nil {
				return fmt.Errorf("publish to %q: %w", subject, err)
			}
			return nil
		}, tooLarge)
	}
}

func tooLarge(err error) bool {
	var said *jetstream.APIError
	return errors.Is(err, nats.ErrMaxPayload) || errors.As(err, &said) && (said.ErrorCode == codeMessageTooLarge || said.ErrorCode == codeHeaderTooLarge)
}
