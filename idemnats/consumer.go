package idemnats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/protocol/deadletter"
	"github.com/idembolt/idem/outbox"
)

// Handler handles a message. It calls inbox.Inbox.Handle, the same of idempg, or idem.Do with the id, which tells messages apart, and
// returns the error of that as it is. It must not acknowledge the message.
type Handler func(ctx context.Context, id string, msg jetstream.Msg) error

// Consume has the messages of a pull consumer handled until ctx ends, and then stops: it asks for no more messages, has those handled that the server
// sends within a second because it was asked before, lets handlers go on for the grace period, ends their contexts after it, and returns nil when
// they have returned. It returns an error if the consumer is gone, the connection or the store of the handler was closed; it matches
// outbox.ErrInvalidConfig if an option or the consumer's configuration cannot be.
//
// The options are those of a relay. A message is acknowledged when it was handled, now or before, and delivered again later if that failed;
// see inbox.Consumer.Handle for which errors count. While a handler runs the server is told so, however long it takes. Messages are handled
// beside each other; with a MaxAckPending of 1 the consumer keeps their order, also after a failure.
//
// Every delivery counts as an attempt, including one that a crash cut short, unless it ended in a clean stop; see RememberStops. The
// consumer needs AckPolicy explicit and no MaxDeliver of its own, after which the server would forget the message.
func Consume(ctx context.Context, consumer jetstream.Consumer, handle Handler, dead DeadLetter, opts ...outbox.RelayOption) error {
	if handle == nil || dead == nil {
		return fmt.Errorf("%w: a function is nil", outbox.ErrInvalidConfig)
	}
	info, err := consumer.Info(ctx)
	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return fmt.Errorf("ask for the consumer: %w", explainClosed(err))
	}
	switch config := info.Config; {
	case config.AckPolicy != jetstream.AckExplicitPolicy:
		return fmt.Errorf("%w: AckPolicy must be explicit", outbox.ErrInvalidConfig)
	case config.MaxDeliver > 0:
		return fmt.Errorf("%w: MaxDeliver must not be set, use outbox.WithMaxAttempts", outbox.ErrInvalidConfig)
	}
	run, err := inbox.NewConsumer(ctx, opts...)
	if err != nil {
		return err
	}
	waits := append([]time.Duration{info.Config.AckWait}, info.Config.BackOff...) // BackOff stands in for AckWait
	c := consumption{
		Consumer: run, from: consumer, handle: handle, dead: dead,
		renewal: slices.Min(waits) / 3, recovery: newRecovery(info.NumAckPending, slices.Max(waits)),
	}
	if r, ok := consumer.(remembering); ok {
		c.stops.bucket = r.bucket
	}
	var workers sync.WaitGroup
	for range run.Workers {
		workers.Go(c.work)
	}
	workers.Wait()
	if err := run.Close(); err != nil {
		return fmt.Errorf("consume %q: %w", info.Name, err)
	}
	return nil
}

type consumption struct {
	*inbox.Consumer
	from    jetstream.Consumer
	handle  Handler
	dead    DeadLetter
	renewal time.Duration // between two signs of life for a message

	stops    stopCounts
	recovery *recovery
	fetching sync.RWMutex // read-locked for each open request
}

// asking is how long the server keeps a request for a message. A request must not be broken off: the message could be on its way, and nobody would get
// it until AckWait is over.
const asking = time.Second

const cannotFetch = "idemnats: cannot fetch messages"

// work asks for one message at a time: one that waited here could be delivered to somebody else meanwhile.
func (c *consumption) work() {
	stopping := c.Context()
	for outages := 0; stopping.Err() == nil; {
		msg, settled, err := c.recovery.next(c.fetch)
		switch {
		case err == nil:
			outages = 0
			c.settle(msg, settled)
		case errors.Is(err, nats.ErrTimeout): // there was none
			outages = 0
		case stopping.Err() == nil:
			c.Warn(stopping, cannotFetch, "", err.Error())
			c.check(err)
			c.Pause(c.Backoff(outages))
			outages++
		}
	}
}

// fetch requests one message, unless the run is stopping.
func (c *consumption) fetch() (jetstream.Msg, error) {
	c.fetching.RLock()
	defer c.fetching.RUnlock()
	if err := c.Context().Err(); err != nil {
		return nil, err
	}
	began := time.Now()
	msg, err := c.from.Next(jetstream.FetchMaxWait(asking))
	// The server ends an idle request on time. Without an answer, the client returns the same error a second later.
	if errors.Is(err, nats.ErrTimeout) && time.Since(began) >= asking+time.Second {
		c.Warn(c.Context(), cannotFetch, "", "the server does not respond; check the connection and its permissions")
	}
	return msg, err
}

// check stops the run if an error does not pass.
func (c *consumption) check(err error) {
	if !errors.Is(err, nats.ErrConnectionClosed) {
		_, err = c.from.Info(c.Context())
	}
	for _, target := range []error{nats.ErrConnectionClosed, jetstream.ErrConsumerNotFound, jetstream.ErrStreamNotFound} {
		if errors.Is(err, target) {
			c.Stop(explainClosed(err))
		}
	}
}

// settle has a message handled and tells the server. If that is not heard the message is delivered again.
func (c *consumption) settle(msg jetstream.Msg, settled func()) {
	defer settled()
	meta, err := msg.Metadata()
	if err != nil {
		_ = msg.Nak()
		return
	}
	switch verdict := c.handleAlive(msg, meta); {
	case verdict.Again:
		_ = msg.NakWithDelay(verdict.Pause)
	case verdict.Err != nil:
		_ = msg.Term() // servers before 2.10.4 ignore TermWithReason
	default:
		_ = msg.DoubleAck(context.WithoutCancel(c.Context())) // waits for the server: after a clean stop nothing comes again
	}
}

// handleAlive has a message handled, and tells the server meanwhile that this goes on.
func (c *consumption) handleAlive(msg jetstream.Msg, meta *jetstream.MsgMetadata) inbox.Verdict {
	handled := make(chan struct{})
	var beat sync.WaitGroup
	defer beat.Wait()
	defer close(handled)
	beat.Go(func() {
		ticker := time.NewTicker(c.renewal)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				_ = msg.InProgress() // one that is lost is made good by the next
			case <-handled:
				return
			}
		}
	})
	verdict := c.attempt(msg, meta)
	if verdict.Again && c.Context().Err() != nil {
		// Wait for the other workers' requests to end. Each would receive the message again.
		c.fetching.Lock()
		defer c.fetching.Unlock()
	}
	return verdict
}

// attempt handles one delivery, and records it if a stop cuts it short.
func (c *consumption) attempt(msg jetstream.Msg, meta *jetstream.MsgMetadata) inbox.Verdict {
	ctx, id := context.WithoutCancel(c.Context()), idOf(msg, meta)
	stops, err := c.stops.get(ctx, meta)
	for outages := 0; err != nil; outages++ {
		c.Warn(ctx, "idemnats: cannot read the bucket of RememberStops", id, err.Error())
		if c.check(err); !c.Pause(c.Backoff(outages)) {
			return inbox.Verdict{Again: true, Err: err}
		}
		stops, err = c.stops.get(ctx, meta)
	}
	failures := max(int(meta.NumDelivered)-1-stops, 0)
	verdict := c.Handle(inbox.Message{
		ID:       id,
		Failures: failures,
		Handle: func(ctx context.Context) error {
			if msg.Headers().Get(inbox.HeaderOmitted) != "" {
				return deadletter.ErrPart
			}
			return c.handle(ctx, id, msg)
		},
		DeadLetter: func(ctx context.Context, reason error) error { return c.dead(ctx, msg, reason) },
	})
	if verdict.Again && verdict.Failures == failures {
		if err := c.stops.set(ctx, meta, stops+1); err != nil {
			c.Warn(ctx, "idemnats: cannot record a stop, so it counts as an attempt", id, err.Error())
		}
	}
	return verdict
}

// idOf returns what is the same for all deliveries of a message, and for all copies that a relay has made: the publisher's id, in the header of
// NATS or in that of Debezium, or else its place and time in the stream.
func idOf(msg jetstream.Msg, meta *jetstream.MsgMetadata) string {
	headers := msg.Headers()
	if id := cmp.Or(headers.Get(inbox.HeaderID), headers.Get(jetstream.MsgIDHeader), headers.Get("id")); id != "" {
		return inbox.ID(id)
	}
	return naming.MessageID(inbox.ID(placeOf(meta)), meta.Timestamp)
}

// deliveryOf identifies a stored message of one consumer, also after the stream is recreated.
func deliveryOf(meta *jetstream.MsgMetadata) string {
	return fmt.Sprintf("%s/%s/%d", meta.Consumer, placeOf(meta), meta.Timestamp.UnixNano())
}

func placeOf(meta *jetstream.MsgMetadata) string {
	return fmt.Sprintf("%s/%d", meta.Stream, meta.Sequence.Stream)
}
