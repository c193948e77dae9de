package main

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/promise"
)

// node is a primary of a Redis Cluster.
type node struct {
	client        rueidis.Client
	id, port, bus string
}

func (n *node) do(ctx context.Context, command ...string) rueidis.RedisResult {
	return n.client.Do(ctx, n.client.B().Arbitrary(command...).Build())
}

func startNode(t *testing.T, firstSlot, lastSlot string) *node {
	needServer(t, "redis")
	ctx, c := emptyCluster(t)
	dir := filepath.Join(c.dir, "node")
	bus, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	n := new(node)
	_, n.bus, err = net.SplitHostPort(bus.Addr().String())
	require.NoError(t, errors.Join(err, prepareRedis(dir), bus.Close()))
	_, err = c.start(ctx, "node", func() *exec.Cmd {
		cmd := redis(dir)
		cmd.Args = append(cmd.Args, "--cluster-enabled", "yes", "--cluster-port", n.bus, "--cluster-announce-ip", "127.0.0.1")
		return cmd
	})
	require.NoError(t, err)
	require.NoError(t, soon(ctx, func(ctx context.Context) error {
		_, err := askRedis(ctx, dir, "CLUSTER", "ADDSLOTSRANGE", firstSlot, lastSlot)
		return err
	}))
	n.client, err = redisClient(dir)
	require.NoError(t, err)
	t.Cleanup(n.client.Close)
	config, err := n.do(ctx, "CONFIG", "GET", "port").AsStrMap()
	require.NoError(t, err)
	n.port = config["port"]
	n.id, err = n.do(ctx, "CLUSTER", "MYID").ToString()
	require.NoError(t, err)
	return n
}

func resharding(t *testing.T) (system promise.System) {
	from, to := startNode(t, "0", "16000"), startNode(t, "16001", "16383")
	for i, n := range []*node{from, to} { // equal epochs would be resolved while slots move
		require.NoError(t, n.do(t.Context(), "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1)).Error())
	}
	require.NoError(t, from.do(t.Context(), "CLUSTER", "MEET", "127.0.0.1", to.port, to.bus).Error())
	for _, n := range []*node{from, to} {
		require.NoError(t, soon(t.Context(), func(ctx context.Context) error {
			info, err := n.do(ctx, "CLUSTER", "INFO").ToString()
			if err == nil && !strings.Contains(info, "cluster_state:ok") {
				err = errors.New(info)
			}
			return err
		}))
	}
	for _, heartbeat := range heartbeats {
		client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + from.port}, DisableCache: true})
		require.NoError(t, err)
		system.Stores = append(system.Stores, redisStore(t, client, idemredis.Config{SessionTimeout: heartbeat}))
	}
	system.Faults = []promise.Fault{func(ctx context.Context) (err error) {
		for i := 0; i < 12 && err == nil; i++ {
			err = from.moveSlot(ctx, to)
		}
		return err
	}}
	return system
}

// moveSlot moves a used slot to another node in growing batches, so that calls find it split and cannot outpace the move.
func (n *node) moveSlot(ctx context.Context, to *node) error {
	key, err := n.do(ctx, "RANDOMKEY").ToString()
	if err != nil {
		return err
	}
	number, err := n.do(ctx, "CLUSTER", "KEYSLOT", key).AsInt64()
	if err != nil {
		return err
	}
	slot := strconv.FormatInt(number, 10)
	set := func(on *node, state, id string) error {
		return on.do(ctx, "CLUSTER", "SETSLOT", slot, state, id).Error()
	}
	if err := errors.Join(set(to, "IMPORTING", n.id), set(n, "MIGRATING", to.id)); err != nil {
		return err
	}
	for batch := 1; ; batch = min(4*batch, 1024) {
		pause(ctx, 3*promise.RealTime)
		keys, err := n.do(ctx, "CLUSTER", "GETKEYSINSLOT", slot, strconv.Itoa(batch)).AsStrSlice()
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return errors.Join(set(to, "NODE", to.id), set(n, "NODE", to.id))
		}
		command := append([]string{"MIGRATE", "127.0.0.1", to.port, "", "0", "60000", "KEYS"}, keys...)
		if err := n.do(ctx, command...).Error(); err != nil {
			return err
		}
	}
}
