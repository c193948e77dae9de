package rabbitmq

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestNoQuorum kills one of a quorum queue's two nodes, and counts what arrives.
func TestNoQuorum(t *testing.T) {
	first := newServer(t)
	first.start(t)
	second := first.newPeer(t)
	kill := second.start(t)
	channel := openChannel(t, first)
	_, err := channel.QueueDeclare("replicated", true, false, false, false, amqp091.Table{"x-queue-type": "quorum"})
	require.NoError(t, err)
	var pending sync.WaitGroup
	t.Cleanup(pending.Wait) // after the publisher is closed
	publisher := impatient{newPublisher(t, first), &pending}

	kill()
	brokertest.Outage(t, newDestination(t, publisher, channel, "replicated"), func() { second.start(t) })
}

// newPeer returns a node that joins the cluster of s when it starts.
func (s server) newPeer(t *testing.T) server {
	t.Helper()
	config := filepath.Join(s.dir, "peer.conf")
	require.NoError(t, os.WriteFile(config, []byte("cluster_formation.classic_config.nodes.1 = idem@localhost\n"), 0o600))
	port := needs.Port(t)
	return server{dir: s.dir, port: port, env: append(slices.Clone(s.env),
		"RABBITMQ_NODENAME=peer@localhost",
		"RABBITMQ_NODE_PORT="+port,
		"RABBITMQ_DIST_PORT="+needs.Port(t),
		"RABBITMQ_CONFIG_FILE="+config,
	)}
}

// impatient stops waiting when the message's context ends. Without a quorum, RabbitMQ withholds its
// confirmation, and watermill-amqp waits for it indefinitely.
type impatient struct {
	message.Publisher
	pending *sync.WaitGroup
}

func (p impatient) Publish(topic string, messages ...*message.Message) error {
	ctx := messages[0].Context()
	published := make(chan error, 1)
	p.pending.Go(func() { published <- p.Publisher.Publish(topic, messages...) })
	select {
	case err := <-published:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
