package idemwatermill

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/protocol/deadletter"
	"github.com/idembolt/idem/outbox"
)

// Middleware is for handlers that call inbox.Inbox.Handle, the same of idempg, or idem.Do with the ID of their message, and return the error of that
// as it is. It decides what becomes of a message that was not handled: see inbox.Consumer.Handle. The message is tried again here, after a
// pause, so that it keeps its place in the order; if the subscriber takes it back, the next delivery continues the count.
// It stands in for Watermill's Retry, PoisonQueue and Recoverer. A middleware that is added after it sees every error.
//
// The options are those of a relay; WithWorkers has no meaning, as the subscriber decides how many messages are handled at a time. When the
// message's context ends, its handler may go on for the grace period, so RouterConfig.CloseTimeout must be longer. Errors match
// outbox.ErrInvalidConfig.
func Middleware(dead DeadLetter, opts ...outbox.RelayOption) (message.HandlerMiddleware, error) {
	if dead == nil {
		return nil, fmt.Errorf("%w: the function for dead letters is nil", outbox.ErrInvalidConfig)
	}
	if _, err := outbox.NewSettings(opts...); err != nil {
		return nil, err
	}
	failing, err := lru.New[retryKey, retry](maxFailing)
	if err != nil {
		return nil, err
	}
	m := middleware{dead, opts, failing}
	return func(handler message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) { return m.handle(msg, handler) }
	}, nil
}

type middleware struct {
	dead    DeadLetter
	opts    []outbox.RelayOption
	failing *lru.Cache[retryKey, retry]
}

const maxFailing = 1 << 14

// retry is the state of a failing message. It outlives a delivery: subscribers take a message back after a deadline, and report no count.
type retry struct {
	failures int
	reason   error // the handler's last error
	due      time.Time
}

// retryKey identifies a message of one handler.
type retryKey struct {
	handler, topic, id string
	payload            [sha256.Size]byte // only if there is no id
}

func retryKeyOf(msg *message.Message) retryKey {
	key := retryKey{handler: message.HandlerNameFromCtx(msg.Context()), topic: message.SubscribeTopicFromCtx(msg.Context()), id: ID(msg)}
	if key.id == "" {
		key.payload = sha256.Sum256(msg.Payload)
	}
	return key
}

// handle returns an error if the message is to be delivered again.
func (m middleware) handle(msg *message.Message, handler message.HandlerFunc) ([]*message.Message, error) {
	ctx := msg.Context()
	defer msg.SetContext(ctx)
	run, err := inbox.NewConsumer(ctx, m.opts...)
	if err != nil {
		return nil, err
	}
	produced, err := m.attempts(run, msg, handler)
	if err := run.Close(); err != nil { // the router cannot be stopped from here, and brokers may deliver again at once
		select {
		case <-time.After(run.MinBackoff):
		case <-ctx.Done():
		}
	}
	return produced, err
}

// attempts retries a message until it is handled or dead, or its delivery ends.
func (m middleware) attempts(run *inbox.Consumer, msg *message.Message, handler message.HandlerFunc) (produced []*message.Message, err error) {
	key := retryKeyOf(msg)
	for state, _ := m.failing.Get(key); ; {
		if state.failures > 0 && !run.Pause(time.Until(state.due)) {
			return nil, state.reason
		}
		verdict := run.Handle(inbox.Message{
			ID:       key.id,
			Failures: state.failures,
			Handle: func(ctx context.Context) (err error) {
				state.reason = nil // the consumer has the reason of this attempt
				if msg.Metadata.Get(inbox.HeaderOmitted) != "" {
					return deadletter.ErrPart
				}
				msg.SetContext(ctx)
				produced, err = handler(msg)
				return err
			},
			DeadLetter: func(ctx context.Context, reason error) error {
				produced, state.reason = nil, cmp.Or(state.reason, reason)
				return m.dead(ctx, msg, state.reason)
			},
		})
		if !verdict.Again {
			m.failing.Remove(key)
			return produced, nil
		}
		if verdict.Failures == state.failures && !timedOut(run, verdict.Err) { // a stop or an outage
			return nil, verdict.Err
		}
		latest, _ := m.failing.Get(key) // deliveries may overlap
		state = retry{max(state.failures, latest.failures) + 1, cmp.Or(state.reason, verdict.Err), time.Now().Add(verdict.Pause)}
		m.failing.Add(key, state)
	}
}

// timedOut reports whether a handler was cancelled because it exceeded the subscriber's deadline and the grace period.
func timedOut(run *inbox.Consumer, err error) bool {
	return errors.Is(run.Context().Err(), context.DeadlineExceeded) && errors.Is(err, context.Canceled) &&
		!errors.Is(err, idem.ErrUnavailable) && !errors.Is(err, idem.ErrInProgress)
}
