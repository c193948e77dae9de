package idemredis_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// cluster is a small Redis Cluster of a test, on ports of this machine.
type cluster struct {
	nodes     []*server
	addresses []string
}

// startCluster starts nodes that share the slots, each with the number of replicas given.
func startCluster(t *testing.T, nodes, replicas int, settings ...string) *cluster {
	t.Helper()
	c := &cluster{}
	for range nodes * (1 + replicas) {
		port, bus := needs.Port(t), needs.Port(t)
		c.nodes = append(c.nodes, startServer(t, append([]string{"--port", port, "--cluster-enabled", "yes",
			"--cluster-port", bus, "--cluster-node-timeout", "2000"}, settings...)...))
		c.addresses = append(c.addresses, "127.0.0.1:"+port)
	}
	create := append([]string{"--cluster", "create"}, c.addresses...)
	create = append(create, "--cluster-replicas", strconv.Itoa(replicas), "--cluster-yes")
	output, err := dbserver.RedisProgram("cli", create...).CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Eventually(t, func() bool {
		for _, node := range c.nodes {
			state, err := node.command("CLUSTER", "INFO")
			if err != nil || !strings.Contains(state, "cluster_state:ok") {
				return false
			}
		}
		return true
	}, time.Minute, 50*time.Millisecond, "the cluster does not come up")
	return c
}

func (c *cluster) client(t *testing.T) rueidis.Client {
	t.Helper()
	client, err := rueidis.NewClient(smallClient(rueidis.ClientOption{InitAddress: c.addresses}))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

func TestStoreOnCluster(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	idemtest.Exercise(t, fresh(startCluster(t, 3, 0).client(t)), idemtest.SelfExpiring())
}

// TestSlotsMovedUnderLoad: calls go on while the partitions that they use go to another node, and no key runs twice.
func TestSlotsMovedUnderLoad(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	c := startCluster(t, 3, 0)
	client := c.client(t)
	calls := newTally()
	store := open(t, client, idemredis.Config{})
	stop := calls.load(t, store, open(t, c.client(t), idemredis.Config{}))
	calls.progress(t, 500)
	var ids [2]string
	for i := range ids {
		id, err := c.nodes[i].command("CLUSTER", "MYID")
		require.NoError(t, err)
		ids[i] = id
	}
	output, err := dbserver.RedisProgram("cli", "--cluster", "reshard", c.addresses[0],
		"--cluster-from", ids[0], "--cluster-to", ids[1], "--cluster-slots", "1500", "--cluster-yes").CombinedOutput()
	require.NoError(t, err, "%s", output)
	calls.progress(t, 500)
	stop()
	calls.check(t, store)
	require.Empty(t, calls.errs)
}

// TestNodeOfClusterKilled: its replica takes over what it had, with nothing lost that was acknowledged.
func TestNodeOfClusterKilled(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, 1)
	config := idemredis.Config{Replicas: 1, Timeout: 20 * time.Second, SessionTimeout: time.Minute}
	calls := newTally()
	store := open(t, c.client(t), config)
	stop := calls.load(t, store, open(t, c.client(t), config))
	calls.progress(t, 300)
	c.nodes[0].Kill() // the first ones are the primaries
	require.Eventually(t, func() bool {
		role, err := c.nodes[1].command("CLUSTER", "NODES")
		return err == nil && strings.Count(role, "master") == 4 // with the one that failed
	}, time.Minute, 50*time.Millisecond, "no replica takes over")
	c.nodes[0].start()
	calls.progress(t, 300)
	stop()
	calls.check(t, store)
}
