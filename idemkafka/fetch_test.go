package idemkafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A partition that was paused for its backlog resumes only when the broker answers the pending fetch.
func TestFetchMaxWait(t *testing.T) {
	t.Parallel()
	for wantMillis, opts := range map[int32][]kgo.Opt{500: nil, 5000: {kgo.FetchMaxWait(5 * time.Second)}} {
		cluster := newCluster(t)
		waits := make(chan int32, 1)
		cluster.ControlKey(kmsg.Fetch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
			cluster.DropControl()
			if fetch, ok := request.(*kmsg.FetchRequest); ok {
				waits <- fetch.MaxWaitMillis
			}
			return nil, nil, false
		})
		deliveries(t, append(opts, kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")))
		require.Equal(t, wantMillis, <-waits)
	}
}
