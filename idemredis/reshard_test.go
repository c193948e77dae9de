package idemredis_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/linear"
)

// migration moves the only partition of a store between nodes, by the steps of redis-cli.
type migration struct {
	from, to   *server
	slot, port string
}

// newMigration starts a store of one partition and prepares to move it to the next of the three primaries.
func newMigration(t *testing.T, c *cluster, prefix string) *migration {
	t.Helper()
	client := c.client(t)
	about := client.B().Hset().Key("{"+prefix+"}about").FieldValue().
		FieldValue("epoch", strings.Repeat("e", 16)).FieldValue("secret", strings.Repeat("s", 32)).FieldValue("partitions", "1")
	require.NoError(t, client.Do(t.Context(), about.Build()).Error())
	open(t, client, idemredis.Config{Prefix: prefix, SessionTimeout: -1, Timeout: time.Minute})
	slot := c.nodes[0].must("CLUSTER", "KEYSLOT", "{"+prefix+":00}")
	i := slices.IndexFunc(c.nodes, func(node *server) bool { return node.must("CLUSTER", "COUNTKEYSINSLOT", slot) != "0" })
	_, port, err := net.SplitHostPort(c.addresses[(i+1)%3])
	require.NoError(t, err)
	return &migration{from: c.nodes[i], to: c.nodes[(i+1)%3], slot: slot, port: port}
}

func (m *migration) begin() {
	m.to.must("CLUSTER", "SETSLOT", m.slot, "IMPORTING", m.from.must("CLUSTER", "MYID"))
	m.from.must("CLUSTER", "SETSLOT", m.slot, "MIGRATING", m.to.must("CLUSTER", "MYID"))
}

// move migrates the keys whose names contain part.
func (m *migration) move(part string) {
	for key := range strings.FieldsSeq(m.from.must("CLUSTER", "GETKEYSINSLOT", m.slot, "1000")) {
		if strings.Contains(key, part) {
			m.from.must("MIGRATE", "127.0.0.1", m.port, key, "0", "60000")
		}
	}
}

func (m *migration) finish() {
	for _, node := range []*server{m.to, m.from} {
		node.must("CLUSTER", "SETSLOT", m.slot, "NODE", m.to.must("CLUSTER", "MYID"))
	}
}

// TestSlotHalfMigrated: every operation works wherever a migration pauses.
func TestSlotHalfMigrated(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, 1, "--cluster-node-timeout", "60000")
	for _, primary := range c.nodes[:3] {
		require.Eventually(t, func() bool { return strings.Contains(primary.must("INFO", "replication"), "state=online") }, time.Minute, 50*time.Millisecond)
	}
	for replicas, order := range [][]string{{"}names:", "}r:", "}state"}, {"}state", "}r:", "}names:"}} {
		config := idemredis.Config{Prefix: fmt.Sprint("half", replicas), Replicas: replicas, Timeout: time.Minute, SessionTimeout: -1, CacheBytes: -1}
		m := newMigration(t, c, config.Prefix)
		store, ctx := open(t, c.client(t), config), t.Context()
		require.NoError(t, store.SkipVersions(ctx, 1<<52)) // the clock must not be what keeps versions rising
		var kept []idem.Record
		var highest uint64
		written := func(rec idem.Record, err error) idem.Record {
			t.Helper()
			require.NoError(t, err)
			require.Greater(t, rec.Version, highest)
			highest = rec.Version
			return rec
		}
		exercise := func() {
			for range 3 {
				kept = append(kept, written(store.Create(ctx, record(store, fmt.Sprint(highest)))))
			}
			require.NoError(t, store.Delete(ctx, kept[0].Key, kept[0].Version))
			require.ErrorIs(t, store.Delete(ctx, kept[0].Key, kept[0].Version), idem.ErrNotFound)
			kept = kept[1:]
			for i, rec := range kept {
				rec.ExpiresAt = rec.ExpiresAt.Add(24 * time.Hour) // in another list of names
				kept[i] = written(store.Swap(ctx, rec.Version, rec))
				require.ErrorIs(t, store.Delete(ctx, rec.Key, rec.Version), idem.ErrConflict)
				found, err := store.Create(ctx, rec)
				require.ErrorIs(t, err, idem.ErrConflict)
				require.Equal(t, kept[i], found)
				found, err = store.Get(ctx, rec.Key)
				require.NoError(t, err)
				require.Equal(t, kept[i], found)
			}
			require.Equal(t, kept, scanAll(t, store))
		}
		exercise()
		m.begin()
		exercise()
		for _, part := range order {
			m.move(part)
			exercise()
		}
		m.finish()
		exercise()
	}

	config := idemredis.Config{Timeout: time.Minute, SessionTimeout: -1, CacheBytes: -1}
	newMigration(t, c, "idem").begin()
	other := open(t, c.client(t), config)
	t.Run("a claim is overtaken after reserving its version", func(t *testing.T) {
		var between idem.Record
		store := open(t, beforeListing{c.client(t), sync.OnceFunc(func() {
			var err error
			between, err = other.Create(t.Context(), record(other, "a"))
			require.NoError(t, err)
			require.NoError(t, other.Delete(t.Context(), between.Key, between.Version))
		})}, config)
		rec, err := store.Create(t.Context(), record(store, "a"))
		require.NoError(t, err)
		require.NotZero(t, between.Version)
		require.Greater(t, rec.Version, between.Version)
	})
	t.Run("waiters are notified", func(t *testing.T) {
		rec := record(other, "watched")
		subscribed, stop := other.Watch(rec.Key)
		defer stop()
		<-subscribed
		changed, stop := other.Watch(rec.Key)
		defer stop()
		_, err := other.Create(t.Context(), rec)
		require.NoError(t, err)
		<-changed
	})
	t.Run("linearizable", func(t *testing.T) {
		history, err := linear.Clients{Count: 6, Calls: 60, Keys: 3}.Run(t.Context(), other, open(t, c.client(t), config))
		require.NoError(t, err)
		linear.Check(t, history)
	})
}

// beforeListing calls a function before each script whose first key is a list of names.
type beforeListing struct {
	rueidis.Client
	call func()
}

func (c beforeListing) Do(ctx context.Context, command rueidis.Completed) rueidis.RedisResult {
	if words := command.Commands(); words[0] == "EVALSHA" && strings.Contains(words[3], "}names:") {
		c.call()
	}
	return c.Client.Do(ctx, command)
}

func scanAll(t *testing.T, store idem.Store) (all []idem.Record) {
	t.Helper()
	for rec, err := range store.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		all = append(all, rec)
	}
	return all
}

// TestUndeclaredListIsLeftAlone: a script prunes only the lists that its sender knew of and declared.
func TestUndeclaredListIsLeftAlone(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	writer, unaware := open(t, server.client(), idemredis.Config{}), open(t, server.client(), idemredis.Config{})
	rec := record(writer, "a")
	for _, names := range []string{"charge/a", ""} { // the first answer reports the list
		rec, err := writer.Create(t.Context(), rec)
		require.NoError(t, err)
		list := server.must("KEYS", "*}names:*")
		require.NoError(t, unaware.Delete(t.Context(), rec.Key, rec.Version))
		require.Equal(t, names, server.must("ZRANGE", list, "0", "-1"))
		require.Empty(t, scanAll(t, writer))
	}
}
