package idemnats_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemnats"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
)

var patient = jetstream.ConsumerConfig{Durable: "billing", AckWait: time.Hour}

// TestRememberStops restarts a consumer more often than a message has attempts.
func TestRememberStops(t *testing.T) {
	js, _ := newStream(t)
	bucket, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "stops"})
	require.NoError(t, err)
	consumer := idemnats.RememberStops(newConsumer(t, js, patient), bucket)
	_, err = js.Publish(t.Context(), "orders.Placed", nil)
	require.NoError(t, err)
	for _, result := range []error{idem.ErrUnavailable, idem.ErrUnavailable, nil} {
		idemnats.ForgetStops()
		ctx, stop := context.WithCancel(t.Context())
		deliveries := 0
		require.NoError(t, idemnats.Consume(ctx, consumer,
			func(context.Context, string, jetstream.Msg) error { deliveries++; stop(); return result },
			func(context.Context, jetstream.Msg, error) error { stop(); return nil }, outbox.WithMaxAttempts(1)))
		require.Equal(t, 1, deliveries)
	}
}

func TestFullAccount(t *testing.T) {
	t.Parallel()
	s, err := server.NewServer(&server.Options{DontListen: true, JetStream: true, StoreDir: t.TempDir(), NoSigs: true})
	require.NoError(t, err)
	s.Start()
	defer s.Shutdown()
	require.True(t, s.ReadyForConnections(time.Minute))
	conn, err := nats.Connect("", nats.InProcessServer(s), nats.MaxReconnects(-1))
	require.NoError(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	require.NoError(t, err)
	_, err = js.CreateStream(t.Context(), orders)
	require.NoError(t, err)
	_, err = js.Publish(t.Context(), "orders.Placed", make([]byte, 900))
	require.NoError(t, err)
	require.NoError(t, s.GlobalAccount().UpdateJetStreamLimits(map[string]server.JetStreamAccountLimits{"": {MaxMemory: -1, MaxStore: 500, MaxStreams: -1}}))
	outbox.Settings{}.Attempt(t.Context(), idemnats.Publisher(js, subject), outbox.Event{ID: "e-1", Type: "Placed"}, func(f *outbox.Failure) {
		require.NotNil(t, f)
		require.Regexp(t, `"orders.Placed".*resource limits`, f.Text)
		require.True(t, f.Unavailable)
	})
}

// TestDeadLetterParts also recreates the stream: a letter from the same position is not a duplicate.
func TestDeadLetterParts(t *testing.T) {
	t.Parallel()
	js, _ := newStream(t)
	small := dead
	small.MaxMsgSize = 600
	letters, err := js.CreateStream(t.Context(), small)
	require.NoError(t, err)
	var sequence uint64
	for _, text := range []string{"old", "new"} {
		payload := bytes.Repeat([]byte(text), 300)
		_, err := js.PublishMsg(t.Context(), &nats.Msg{Subject: "orders.Placed", Data: payload, Header: nats.Header{"region": {text}}})
		require.NoError(t, err)
		msg, err := newConsumer(t, js, patient).Next()
		require.NoError(t, err)
		for range 2 { // the second call adds nothing
			require.NoError(t, idemnats.DeadLetters(js, "dead.orders")(t.Context(), msg, errors.New("no good")))
		}
		var joined []byte
		for last := false; !last; {
			sequence++
			part, err := letters.GetMsg(t.Context(), sequence)
			require.NoError(t, err)
			require.Equal(t, "900", part.Header.Get(inbox.HeaderOmitted))
			joined, last = append(joined, part.Data...), part.Header.Get("region") == text
		}
		require.Equal(t, payload, joined)
		require.NoError(t, js.DeleteStream(t.Context(), orders.Name))
		_, err = js.CreateStream(t.Context(), orders)
		require.NoError(t, err)
	}
}
