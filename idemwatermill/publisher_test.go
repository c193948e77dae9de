package idemwatermill_test

import (
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemwatermill"
	"github.com/idembolt/idem/outbox"
)

func topic(outbox.Event) string { return "orders" }

func TestPublisher(t *testing.T) {
	t.Parallel()
	broker := gochannel.NewGoChannel(gochannel.Config{BlockPublishUntilSubscriberAck: true}, watermill.NopLogger{})
	messages, err := broker.Subscribe(t.Context(), "orders")
	require.NoError(t, err)
	e := outbox.Event{ID: "e-1", AggregateType: "order", AggregateID: "o-1", Type: "Placed", Payload: []byte("{}")}
	published := make(chan error)
	go func() { published <- idemwatermill.Publisher(broker, topic, nil)(t.Context(), e) }()
	msg := <-messages
	msg.Ack()
	require.NoError(t, <-published)
	require.Equal(t, "e-1", msg.UUID)
	require.Equal(t, "{}", string(msg.Payload))
	require.Equal(t, message.Metadata(e.MessageHeaders()), msg.Metadata)
}

var errTooLarge = errors.New("too large")

type refusing struct{ err error }

func (r refusing) Publish(string, ...*message.Message) error { return r.err }
func (refusing) Close() error                                { return nil }

func TestPublisherErrors(t *testing.T) {
	t.Parallel()
	refused := func(err error) bool { return errors.Is(err, errTooLarge) }
	for _, tt := range []struct {
		err         error
		refused     func(error) bool
		unavailable bool
	}{
		{errTooLarge, nil, true},
		{errTooLarge, refused, false},
		{errHandler, refused, true},
		{idem.Permanent(errTooLarge), nil, true},
		{idem.Permanent(errTooLarge), refused, false},
	} {
		var failure *outbox.Failure
		publish := idemwatermill.Publisher(refusing{tt.err}, topic, tt.refused)
		outbox.Settings{}.Attempt(t.Context(), publish, outbox.Event{ID: "e-1"}, func(f *outbox.Failure) { failure = f })
		require.Equal(t, &outbox.Failure{Text: tt.err.Error(), Unavailable: tt.unavailable, Counted: !tt.unavailable}, failure)
	}
}
