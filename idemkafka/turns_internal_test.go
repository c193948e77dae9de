package idemkafka

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTurns(t *testing.T) {
	to := destination{topic: t.Name()}
	first, second := to.takeTurn(false), to.takeTurn(false)
	alone, abandoned, later := to.takeTurn(true), to.takeTurn(true), to.takeTurn(false)
	started := func() []int {
		return []int{len(first.ready), len(second.ready), len(alone.ready), len(abandoned.ready), len(later.ready)}
	}
	elsewhere := destination{topic: t.Name() + "-other"}.takeTurn(true)
	require.Len(t, elsewhere.ready, 1)
	elsewhere.end()

	second.end()
	abandoned.end()
	require.Equal(t, []int{1, 1, 0, 0, 0}, started())
	first.end()
	require.Equal(t, []int{1, 1, 1, 0, 0}, started())
	alone.end()
	require.Equal(t, []int{1, 1, 1, 0, 1}, started())
	later.end()

	turns.Lock()
	defer turns.Unlock()
	require.NotContains(t, turns.queues, to)
}

// A record that waits for an unavailable partition keeps its turn indefinitely.
func TestResendStopsHoldingUpItsTopic(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	require.NoError(t, err)
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	require.NoError(t, err)
	defer client.Close()
	to := destination{client, "orders"}
	stuck, resend, later := to.takeTurn(false), to.takeTurn(true), to.takeTurn(false)
	defer stuck.end()
	defer later.end()

	err = (&producer{client: client}).send(t.Context(), resend, &kgo.Record{Topic: to.topic})
	require.ErrorIs(t, err, errCrowded)
	require.False(t, refused(err))
	require.Len(t, later.ready, 1)
}
