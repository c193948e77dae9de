package idemkafka_test

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/idembolt/idem/idemkafka"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/outbox"
)

// TestRefusals has a topic reject records, and counts what arrives.
func TestRefusals(t *testing.T) {
	t.Parallel()
	for name, rejection := range map[string]*kerr.Error{
		"full disk":              kerr.KafkaStorageError,
		"no quorum":              kerr.NotEnoughReplicas,
		"no quorum after append": kerr.NotEnoughReplicasAfterAppend,
		"no permission":          kerr.TopicAuthorizationFailed,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster, destination := newDestination(t)
			fault := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: rejection, Count: -1})
			brokertest.Outage(t, destination, fault.Remove)
		})
	}
	t.Run("too large", func(t *testing.T) {
		t.Parallel()
		_, destination := newDestination(t)
		brokertest.TooLarge(t, destination, 2000)
	})
}

// newDestination starts a cluster whose topic "orders" accepts batches of up to 1,000 bytes.
func newDestination(t *testing.T) (*kfake.Cluster, brokertest.Destination) {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"),
		kfake.BrokerConfigs(map[string]string{"message.max.bytes": "1000"}))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	address := cluster.ListenAddrs()[0]
	client := newClient(t, address, freshMetadata, kgo.ProducerBatchCompression(kgo.NoCompression()))
	source, _ := startBroker(t, 0, t.TempDir())
	send := idemkafka.Publisher(newClient(t, source), topic)
	keep := idemkafka.DeadLetters(client, "orders")
	return cluster, brokertest.Destination{
		Publish: idemkafka.Publisher(client, topic),
		Reject: func(ctx context.Context, id string, attempt brokertest.Attempt, opts ...outbox.RelayOption) error {
			if err := send(ctx, outbox.Event{ID: id}); err != nil {
				return err
			}
			reject := func(context.Context, string, *kgo.Record) error { return brokertest.ErrRejected }
			return idemkafka.Consume(ctx, group(source), reject, func(ctx context.Context, record *kgo.Record, reason error) error {
				return attempt(ctx, func(ctx context.Context) error { return keep(ctx, record, reason) })
			}, opts...)
		},
		Stored: func() []string { return storedIDs(t, address) },
	}
}

// storedIDs reads the topic up to a record that it appends.
func storedIDs(t *testing.T, address string) (ids []string) {
	t.Helper()
	produce(t, address, 0, "end")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	reader := newClient(t, address, kgo.ConsumeTopics("orders"))
	for {
		fetches := reader.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		for _, record := range fetches.Records() {
			headers := headersOf(record)
			if headers["id"] == "end" {
				return ids
			}
			ids = append(ids, cmp.Or(headers[inbox.HeaderID], headers["id"]))
		}
	}
}
