package idemkafka_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/idembolt/idem/idemkafka"
	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/outbox"
)

func TestMain(m *testing.M) {
	brokertest.Main(connect)
	os.Exit(m.Run())
}

const (
	sessionTimeout = 3 * time.Second
	heartbeat      = 50 * time.Millisecond
)

var adapter = brokertest.Adapter{Start: startBroker, Connect: connect, Patience: sessionTimeout, Answers: true, FirstPosition: "orders/0/0", Largest: 1_020_000}

func TestAdapter(t *testing.T) { brokertest.Exercise(t, adapter) }

func TestFaults(t *testing.T) {
	t.Parallel()
	brokertest.Faults(t, adapter)
}

func TestChurn(t *testing.T) {
	t.Parallel()
	brokertest.Churn(t, adapter, true)
}

// startBroker starts a broker with the topics "orders", of two partitions, and "dead".
func startBroker(t *testing.T, port int, dir string) (address string, stop func()) {
	t.Helper()
	cluster, err := kfake.NewCluster(
		kfake.NumBrokers(1), kfake.Ports(port), kfake.SeedTopics(2, "orders"), kfake.SeedTopics(1, "dead"), kfake.DataDir(dir),
		kfake.GroupMinSessionTimeout(time.Millisecond), kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster.ListenAddrs()[0], cluster.Close
}

// group are options of a consumer whose death is noticed soon.
func group(address string) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(address), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.SessionTimeout(sessionTimeout), kgo.RebalanceTimeout(5 * time.Second), kgo.HeartbeatInterval(heartbeat),
	}
}

func connect(address string, network *brokertest.Network) (broker brokertest.Broker, err error) {
	dialer := kgo.Dialer(network.DialContext)
	client, err := kgo.NewClient(kgo.SeedBrokers(address), dialer)
	if err != nil {
		return broker, err
	}
	broker.Publish = idemkafka.Publisher(client, topic)
	broker.PublishBare = func(ctx context.Context, payload []byte) error {
		writer, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(1<<20))
		if err != nil {
			return err
		}
		defer writer.Close()
		return writer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: payload}).FirstErr()
	}
	broker.Recreate = func(ctx context.Context) error { return recreate(ctx, client) }
	broker.Consume = func(ctx context.Context, handle brokertest.Handler, opts ...outbox.RelayOption) error {
		return idemkafka.Consume(ctx, append(group(address), dialer), func(ctx context.Context, id string, _ *kgo.Record) error { return handle(ctx, id) },
			idemkafka.DeadLetters(client, "dead"), opts...)
	}
	broker.DeadLetter = func(ctx context.Context, n int) (headers map[string]string, putBack func() error, err error) {
		reader, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics("dead"))
		if err != nil {
			return nil, nil, err
		}
		defer reader.Close()
		var letter *kgo.Record
		for range n {
			fetches := reader.PollRecords(ctx, 1)
			if err := fetches.Err0(); err != nil {
				return nil, nil, err
			}
			letter = fetches.Records()[0]
		}
		return headersOf(letter), func() error {
			back := &kgo.Record{Topic: "orders", Key: letter.Key, Value: letter.Value, Headers: letter.Headers}
			return client.ProduceSync(ctx, back).FirstErr()
		}, nil
	}
	return broker, nil
}

func headersOf(record *kgo.Record) map[string]string {
	headers := make(map[string]string)
	for _, h := range record.Headers {
		headers[h.Key] = string(h.Value)
	}
	return headers
}

func newClient(t *testing.T, address string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(address))...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

func topic(outbox.Event) string { return "orders" }

// produce writes records, each as an event of this id, to a partition.
func produce(t *testing.T, address string, partition int32, ids ...string) {
	t.Helper()
	client := newClient(t, address, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, id := range ids {
		record := &kgo.Record{Topic: "orders", Partition: partition, Headers: []kgo.RecordHeader{{Key: "id", Value: []byte(id)}}}
		require.NoError(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
}

// committed returns the offset from which the group would go on, and the note with it.
func committed(t *testing.T, address string, partition int32) (offset int64, note string) {
	t.Helper()
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group = "billing"
	asked := kmsg.NewOffsetFetchRequestTopic()
	asked.Topic, asked.Partitions = "orders", []int32{partition}
	request.Topics = append(request.Topics, asked)
	response, err := request.RequestWith(t.Context(), newClient(t, address))
	require.NoError(t, err)
	p := response.Topics[0].Partitions[0]
	if p.Metadata != nil {
		note = *p.Metadata
	}
	return p.Offset, note
}
