package idemkafka_test

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemkafka"
	"github.com/idembolt/idem/outbox"
)

// waitsForTopics makes a client hold the records of a missing topic forever, so that an occupied worker is a failure and not only a delay.
var waitsForTopics = kgo.UnknownTopicRetries(-1)

func newCluster(t *testing.T, opts ...kfake.Opt) *kfake.Cluster {
	t.Helper()
	cluster, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))...)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster
}

// bounded returns a context that ends a test that hangs.
func bounded(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func byAggregateType(e outbox.Event) string { return e.AggregateType }

func eventFor(topic, id string) outbox.Event {
	return outbox.Event{ID: id, AggregateType: topic, AggregateID: topic + "-1", Type: "changed"}
}

// readIDs waits until a topic has at least n records, and returns their IDs.
func readIDs(t *testing.T, address, topic string, n int) (ids []string) {
	t.Helper()
	reader := newClient(t, address, kgo.ConsumeTopics(topic))
	for len(ids) < n {
		fetches := reader.PollFetches(bounded(t))
		require.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { ids = append(ids, headersOf(r)["id"]) })
	}
	return ids
}

// startRelay publishes events until the test ends. It parks an event after the first failure that counts.
func startRelay(t *testing.T, client *kgo.Client, events []outbox.Event) {
	t.Helper()
	guard, err := idem.Open(filepath.Join(t.TempDir(), "orders.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	store, err := guard.BoltStore()
	require.NoError(t, err)
	box, err := outbox.New(store)
	require.NoError(t, err)
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error { return box.Append(tx, events...) }))
	relay, err := outbox.NewRelay(box, idemkafka.Publisher(client, byAggregateType), soon, outbox.WithMaxAttempts(1))
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
}

func TestMissingTopicsHoldBackOnlyTheirEvents(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]kgo.Opt{
		"defaults":                        nil,
		"only the client allows creation": {kgo.AllowAutoTopicCreation(), waitsForTopics},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := newCluster(t).ListenAddrs()[0]
			client := newClient(t, address, opts...)
			var events []outbox.Event
			want := ids(0, 5)
			for _, id := range want {
				events = append(events, eventFor("audit", id))
			}
			for i := range 5 * outbox.DefaultWorkers {
				events = append(events, eventFor(fmt.Sprint("missing-", i), ""))
			}
			startRelay(t, client, append(events, eventFor("orders", "healthy")))
			require.Equal(t, []string{"healthy"}, readIDs(t, address, "orders", 1))

			_, err := client.Request(t.Context(), &kmsg.CreateTopicsRequest{
				Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "audit", NumPartitions: 2, ReplicationFactor: 1}},
			})
			require.NoError(t, err)
			require.Equal(t, want, readIDs(t, address, "audit", len(want)))
		})
	}
}

func TestDeletedTopicsFreeTheWorker(t *testing.T) {
	t.Parallel()
	address := newCluster(t, kfake.SeedTopics(1, "audit")).ListenAddrs()[0]
	client := newClient(t, address, waitsForTopics, freshMetadata)
	publish := idemkafka.Publisher(client, byAggregateType)
	topics := []string{"orders", "audit"}
	for _, topic := range topics {
		require.NoError(t, publish(t.Context(), eventFor(topic, "before")))
	}
	_, err := client.Request(t.Context(), &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topics[0]}, {Topic: &topics[1]}}})
	require.NoError(t, err)
	for range 3 {
		for _, topic := range topics {
			require.ErrorIs(t, publish(bounded(t), eventFor(topic, "after")), kerr.UnknownTopicOrPartition)
		}
	}
	require.LessOrEqual(t, client.BufferedProduceRecords(), int64(1), "only the first attempt may reach the client")

	require.NoError(t, recreate(t.Context(), client))
	startRelay(t, client, []outbox.Event{eventFor("orders", "after"), eventFor("orders", "last")})
	require.Equal(t, []string{"after", "last"}, readIDs(t, address, "orders", 2))
}

func TestAutomaticTopicCreation(t *testing.T) {
	t.Parallel()
	address := newCluster(t, kfake.AllowAutoTopicCreation()).ListenAddrs()[0]
	publish := idemkafka.Publisher(newClient(t, address), byAggregateType)
	require.ErrorIs(t, publish(t.Context(), eventFor("audit", "not allowed")), kerr.UnknownTopicOrPartition)

	client := newClient(t, address, kgo.AllowAutoTopicCreation())
	require.NoError(t, idemkafka.Publisher(client, byAggregateType)(t.Context(), eventFor("audit", "allowed")))
	require.Equal(t, []string{"allowed"}, readIDs(t, address, "audit", 1))
	require.NoError(t, idemkafka.DeadLetters(client, "dead")(t.Context(), &kgo.Record{Topic: "audit"}, errHandler))
	require.Len(t, readIDs(t, address, "dead", 1), 1)
}

func TestClientMayOverrideTheTopic(t *testing.T) {
	t.Parallel()
	address := newCluster(t).ListenAddrs()[0]
	client := newClient(t, address, kgo.DefaultProduceTopic("orders"), kgo.DefaultProduceTopicAlways())
	require.NoError(t, idemkafka.Publisher(client, byAggregateType)(bounded(t), eventFor("missing", "1")))
	require.Equal(t, []string{"1"}, readIDs(t, address, "orders", 1))
}
