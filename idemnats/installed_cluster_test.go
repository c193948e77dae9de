package idemnats_test

import (
	"cmp"
	"context"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemnats"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// clusterVersion answers the retry of a rejected message with "duplicate, sequence 0".
const clusterVersion = "2.10.29"

// TestInstalledCluster has a stream with three replicas reject messages, and counts what arrives.
func TestInstalledCluster(t *testing.T) {
	if os.Getenv("IDEM_BROKERS") != "1" {
		t.Skip("this test needs nats-server " + clusterVersion + ": run the stage `brokers` of .ci/full")
	}
	// The leader rejects a message for a full work queue. Otherwise, each replica rejects it.
	for _, retention := range []jetstream.RetentionPolicy{jetstream.WorkQueuePolicy, jetstream.LimitsPolicy} {
		t.Run("full "+retention.String(), func(t *testing.T) {
			c := startCluster(t, jetstream.StreamConfig{Retention: retention, Discard: jetstream.DiscardNew, MaxMsgs: 1})
			_, err := c.js.Publish(t.Context(), replicatedSubject, []byte("filler"))
			require.NoError(t, err)
			brokertest.Outage(t, c.destination(t), func() {
				config := c.stream.CachedInfo().Config
				config.MaxMsgs = -1
				_, err := c.js.UpdateStream(t.Context(), config)
				require.NoError(t, err)
			})
		})
	}
	t.Run("no quorum", func(t *testing.T) {
		c := startCluster(t, jetstream.StreamConfig{})
		followers := c.stream.CachedInfo().Cluster.Replicas
		require.Len(t, followers, 2)
		for _, follower := range followers {
			c.nodes[follower.Name].kill()
		}
		brokertest.Outage(t, c.destination(t), func() {
			for _, follower := range followers {
				c.nodes[follower.Name].start(t)
			}
		})
	})
	t.Run("too large for the stream", func(t *testing.T) {
		brokertest.TooLarge(t, startCluster(t, jetstream.StreamConfig{MaxMsgSize: 1000}).destination(t), 2000)
	})
	t.Run("too large for the server", func(t *testing.T) {
		c := startCluster(t, jetstream.StreamConfig{})
		brokertest.TooLarge(t, c.destination(t), int(c.js.Conn().MaxPayload()))
	})
}

const replicatedSubject = "replicated"

// cluster is three processes on loopback that replicate one stream.
type cluster struct {
	nodes  map[string]*installedServer // by name
	js     jetstream.JetStream
	stream jetstream.Stream
}

// startCluster replaces a cluster that does not form. In about one start of five on a busy machine,
// a node of this version never hears from a peer, although their route is connected.
func startCluster(t *testing.T, config jetstream.StreamConfig) cluster {
	t.Helper()
	config.Name, config.Subjects, config.Replicas = "REPLICATED", []string{replicatedSubject}, 3
	config.Duplicates = 3 * time.Second
	for starts := 1; ; starts++ {
		c := startNodes(t)
		err := untilAnswered(t, 20*time.Second, func(ctx context.Context) (err error) {
			c.stream, err = c.js.CreateStream(ctx, config)
			return err
		})
		if err == nil {
			return c
		}
		require.Less(t, starts, 10, "no cluster has formed: %v", err)
		t.Logf("replacing a cluster that has not formed: %v", err)
		c.js.Conn().Close()
		for _, node := range c.nodes {
			node.kill()
		}
	}
}

func startNodes(t *testing.T) cluster {
	t.Helper()
	binary := os.Getenv("IDEM_NATS_CLUSTER")
	require.FileExists(t, binary, "set IDEM_NATS_CLUSTER to the path of nats-server "+clusterVersion)
	var routes, addresses []string
	for range 3 {
		routes = append(routes, "nats://127.0.0.1:"+needs.Port(t))
	}
	c := cluster{nodes: map[string]*installedServer{}}
	for i, route := range routes {
		name := "node" + strconv.Itoa(i)
		node := &installedServer{
			binary: binary, dir: t.TempDir(), port: needs.Port(t),
			args: []string{"-n", name, "--cluster_name", "test", "--cluster", route, "--routes", strings.Join(routes, ",")},
		}
		node.start(t)
		c.nodes[name] = node
		addresses = append(addresses, node.address())
	}
	conn, err := nats.Connect(strings.Join(addresses, ","), nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	require.Equal(t, clusterVersion, conn.ConnectedServerVersion())
	c.js, err = jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	require.NoError(t, err)
	return c
}

// untilAnswered repeats a request, which a cluster rejects or ignores while it elects a leader.
func untilAnswered(t *testing.T, limit time.Duration, request func(context.Context) error) error {
	t.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		err := request(ctx)
		cancel()
		if err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// destination consumes from a separate server, which keeps delivering while the cluster cannot.
func (c cluster) destination(t *testing.T) brokertest.Destination {
	t.Helper()
	source, _ := newStream(t)
	consumer := newConsumer(t, source, patient)
	keep := idemnats.DeadLetters(c.js, replicatedSubject)
	return brokertest.Destination{
		Publish: idemnats.Publisher(c.js, func(outbox.Event) string { return replicatedSubject }),
		Reject: func(ctx context.Context, id string, attempt brokertest.Attempt, opts ...outbox.RelayOption) error {
			if _, err := source.Publish(ctx, "orders.Placed", nil, jetstream.WithMsgID(id)); err != nil {
				return err
			}
			reject := func(context.Context, string, jetstream.Msg) error { return brokertest.ErrRejected }
			return idemnats.Consume(ctx, consumer, reject, func(ctx context.Context, msg jetstream.Msg, reason error) error {
				return attempt(ctx, func(ctx context.Context) error { return keep(ctx, msg, reason) })
			}, opts...)
		},
		Stored: func() []string { return c.storedIDs(t) },
	}
}

func (c cluster) storedIDs(t *testing.T) (ids []string) {
	t.Helper()
	var info *jetstream.StreamInfo
	require.NoError(t, untilAnswered(t, hangLimit, func(ctx context.Context) (err error) {
		info, err = c.stream.Info(ctx)
		return err
	}))
	for i := range info.State.Msgs {
		msg, err := c.stream.GetMsg(t.Context(), info.State.FirstSeq+i)
		require.NoError(t, err)
		id := cmp.Or(msg.Header.Get(inbox.HeaderID), msg.Header.Get("id"))
		if id != "" {
			ids = append(ids, id)
		}
	}
	return ids
}
