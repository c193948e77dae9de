package idemkafka_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/idembolt/idem/idemkafka"
	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/outbox"
)

func TestRejectedBatchIsResent(t *testing.T) {
	t.Parallel()
	for _, rejection := range []*kerr.Error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord} {
		t.Run(rejection.Message, func(t *testing.T) {
			t.Parallel()
			cluster, destination := newDestination(t)
			cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: rejection, Count: 1})
			require.NoError(t, destination.Publish(t.Context(), outbox.Event{ID: "a"}))
			cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: rejection, Count: 2})
			require.ErrorIs(t, destination.Publish(t.Context(), outbox.Event{ID: "b"}), rejection)
			require.Equal(t, []string{"a"}, destination.Stored())
		})
	}
}

// Only one of these records fits into a batch, and each has a separate producer.
func TestProducersShareAClient(t *testing.T) {
	t.Parallel()
	const pairs = 8
	cluster, _ := newDestination(t)
	address := cluster.ListenAddrs()[0]
	client := newClient(t, address, kgo.ProducerBatchCompression(kgo.NoCompression()))
	payload := make([]byte, 500)
	var writing sync.WaitGroup
	for i := range pairs {
		writing.Go(func() {
			e := outbox.Event{ID: fmt.Sprint(i), Payload: payload}
			assert.NoError(t, idemkafka.Publisher(client, topic)(t.Context(), e))
		})
		writing.Go(func() {
			record := &kgo.Record{Offset: int64(i), Value: payload}
			assert.NoError(t, idemkafka.DeadLetters(client, "orders")(t.Context(), record, brokertest.ErrRejected))
		})
	}
	writing.Wait()
	require.False(t, t.Failed())

	reader := newClient(t, address, kgo.ConsumeTopics("orders"))
	for range 2 * pairs {
		fetches := reader.PollRecords(t.Context(), 1)
		require.NoError(t, fetches.Err())
		require.Equal(t, payload, fetches.Records()[0].Value)
	}
}
