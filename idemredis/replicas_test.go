package idemredis_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// startPair starts a primary and its replica, and returns their ports too.
func startPair(t *testing.T) (primary, replica *server, ports [2]string) {
	t.Helper()
	ports = [2]string{needs.Port(t), needs.Port(t)}
	primary = startServer(t, "--port", ports[0])
	replica = startServer(t, "--port", ports[1], "--replicaof", "127.0.0.1 "+ports[0])
	awaitReplica(t, primary)
	return primary, replica, ports
}

// awaitReplica returns when the replica has told the primary how far it is, which it first does up to a second after it is online.
func awaitReplica(t *testing.T, primary *server) {
	t.Helper()
	require.Eventually(t, func() bool {
		_, err := primary.command("PUBLISH", "anybody", "something to replicate")
		require.NoError(t, err)
		info, err := primary.command("INFO", "replication")
		return err == nil && strings.Contains(info, "state=online") && !strings.Contains(info, "state=online,offset=0,")
	}, time.Minute, 10*time.Millisecond, "the replica does not follow")
}

// TestReplicas: what is acknowledged is on the replica, also what is read. What is not there in time is neither
// acknowledged nor called unwritten.
func TestReplicas(t *testing.T) {
	t.Parallel()
	primary, replica, _ := startPair(t)
	store := open(t, primary.client(), idemredis.Config{Replicas: 1, Timeout: time.Minute})
	impatient := openImpatient(t, primary.client(), idemredis.Config{Replicas: 1, Timeout: time.Second})
	alone := open(t, primary.client(), idemredis.Config{})
	for i := range 50 {
		rec, err := store.Create(t.Context(), record(store, fmt.Sprint(i)))
		require.NoError(t, err)
		found, err := replica.command("--raw", "EVAL", "return #redis.call('KEYS', '*}r:' .. ARGV[1])", "0", rec.Key.String())
		require.NoError(t, err)
		require.Equal(t, "1", found, "the replica does not have what was acknowledged")
	}

	require.NoError(t, replica.Signal(syscall.SIGSTOP))
	refused := func(call func() error) {
		t.Helper()
		require.Eventually(t, func() bool { // a machine that stands still leaves it no time to find out
			err := call()
			require.Error(t, err)
			return errors.Is(err, idemredis.ErrOutcomeUnknown) && strings.Contains(err.Error(), "too few replicas have it: 0 of the 1")
		}, time.Minute, time.Millisecond)
	}
	refused(func() error {
		_, err := impatient.Create(t.Context(), record(store, "late"))
		return err
	})
	refused(func() error { // a result that may be lost is no answer to a repeat
		_, err := impatient.Get(t.Context(), record(store, "late").Key)
		return err
	})
	_, err := alone.Get(t.Context(), record(store, "late").Key)
	require.NoError(t, err, "it was written, however")

	require.NoError(t, replica.Signal(syscall.SIGCONT))
	rec, err := store.Get(t.Context(), record(store, "late").Key)
	require.NoError(t, err)
	require.NoError(t, store.Delete(t.Context(), rec.Key, rec.Version))
}

// TestReplicaAway: nothing is acknowledged while the replica is away, so nothing runs. All of it runs afterwards: no key is held by a call that
// has long failed, and then looks interrupted.
func TestReplicaAway(t *testing.T) {
	t.Parallel()
	primary, replica, _ := startPair(t)
	guardOn := func(store *idemredis.Store) *idem.Guard {
		guard, err := idem.New(store)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, guard.Close()) })
		return guard
	}
	impatient := guardOn(openImpatient(t, primary.client(), idemredis.Config{Replicas: 1, Timeout: time.Second}))
	patient := guardOn(open(t, primary.client(), idemredis.Config{Replicas: 1, Timeout: time.Minute}))
	const keys = 40
	var runs [keys]atomic.Int64
	call := func(guard *idem.Guard, i int) error {
		_, err := idem.Do(t.Context(), guard, idem.Key{Scope: "away", ID: fmt.Sprint(i)}, nil, func(context.Context, *idem.Attempt) (int64, error) {
			return runs[i].Add(1), nil
		})
		return err
	}
	require.NoError(t, replica.Signal(syscall.SIGSTOP))
	var calling sync.WaitGroup
	for i := range keys {
		calling.Go(func() {
			if call(impatient, i) == nil {
				t.Error("a key was claimed that a failover would forget")
			}
		})
	}
	calling.Wait()
	require.NoError(t, replica.Signal(syscall.SIGCONT))
	for i := range keys {
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			assert.NoError(t, call(patient, i))
		}, time.Minute, 10*time.Millisecond, "key %d", i)
		require.EqualValues(t, 1, runs[i].Load())
	}
}

// TestPrimaryStopped: calls end in time, also where each needs a connection of its own, and nothing is carried out later.
func TestPrimaryStopped(t *testing.T) {
	t.Parallel()
	primary, _, _ := startPair(t)
	store := openImpatient(t, primary.clientWith(slowToConnect), idemredis.Config{Replicas: 1, Timeout: time.Second})
	patient := open(t, primary.client(), idemredis.Config{})
	require.NoError(t, primary.Signal(syscall.SIGSTOP))
	began := time.Now()
	var waiting sync.WaitGroup
	for i := range 50 {
		waiting.Go(func() {
			_, err := store.Create(t.Context(), record(store, fmt.Sprint(i)))
			if !errors.Is(err, idemredis.ErrOutcomeUnknown) && !errors.Is(err, idem.ErrUnavailable) {
				t.Errorf("Create = %v, want an unknown outcome, or an unavailable store where nothing was sent", err)
			}
		})
	}
	waiting.Wait()
	require.Less(t, time.Since(began), 20*time.Second, "a new connection takes 30 s")
	waitOn(t, store)
	require.NoError(t, primary.Signal(syscall.SIGCONT))
	require.Eventually(t, func() bool {
		_, err := store.Create(t.Context(), record(store, "after"))
		return err == nil || errors.Is(err, idem.ErrConflict)
	}, time.Minute, 10*time.Millisecond)
	for rec, err := range patient.Scan(t.Context(), idem.Query{}) {
		require.NoError(t, err)
		require.Equal(t, "after", rec.Key.ID, "it was claimed for a caller that had given up")
	}
}

// TestFailoverBySentinel: with a replica waited for, nothing that was acknowledged is lost when the primary dies under
// load, and calls go on without anybody's help.
func TestFailoverBySentinel(t *testing.T) {
	t.Parallel()
	primary, _, ports := startPair(t)
	client, sentinel := sentinelClient(t, ports[0])
	calls := newTally()
	config := idemredis.Config{Replicas: 1, Timeout: 20 * time.Second, SessionTimeout: time.Minute}
	store := open(t, client, config)
	stop := calls.load(t, store, open(t, client, config))
	calls.progress(t, 200)
	var kept []idem.Record
	for i := range 50 {
		rec, err := store.Create(t.Context(), record(store, fmt.Sprint(i)))
		require.NoError(t, err)
		kept = append(kept, rec)
	}
	primary.Kill()
	require.Contains(t, sentinel("SET", "main", "down-after-milliseconds", "500"), "OK")
	require.Eventually(t, func() bool {
		return strings.Contains(sentinel("GET-MASTER-ADDR-BY-NAME", "main"), ports[1])
	}, time.Minute, 50*time.Millisecond, "the replica is not promoted")
	// From now on nobody is to be taken for dead: a failover to the old primary, before it has followed, would lose everything.
	require.Contains(t, sentinel("SET", "main", "down-after-milliseconds", "600000"), "OK")
	primary.start() // it comes back as a replica
	calls.progress(t, 200)
	stop()
	calls.check(t, store)
	for _, rec := range kept {
		found, err := store.Get(t.Context(), rec.Key)
		require.NoError(t, err)
		require.Equal(t, rec, found)
	}
	again, err := store.Swap(t.Context(), kept[0].Version, kept[0])
	require.NoError(t, err)
	require.Greater(t, again.Version, kept[len(kept)-1].Version)
}

// sentinelClient starts a sentinel over the primary with this port and returns a client that goes by it, and what has the sentinel run a
// command. It takes nobody for dead who only stands still for a while.
func sentinelClient(t *testing.T, primary string) (client rueidis.Client, run func(command ...string) string) {
	t.Helper()
	port, sentinel := needs.Port(t), dbserver.Redis(needs.SocketDir(t), "--sentinel")
	require.NoError(t, dbserver.InitRedis(sentinel.Dir, "port "+port, "sentinel monitor main 127.0.0.1 "+primary+" 1",
		"sentinel down-after-milliseconds main 30000", "sentinel failover-timeout main 2000"))
	sentinel.Run(t)
	run = func(command ...string) string {
		answer, _ := dbserver.RedisProgram("cli", append([]string{"-p", port, "SENTINEL"}, command...)...).Output() // nothing if it fails
		return string(answer)
	}
	require.Eventually(t, func() bool { // it has to know the replica before the primary dies
		return strings.Contains(run("REPLICAS", "main"), "127.0.0.1")
	}, time.Minute, 50*time.Millisecond, "the sentinel finds no replica")
	client, err := rueidis.NewClient(smallClient(rueidis.ClientOption{
		InitAddress: []string{"127.0.0.1:" + port}, Sentinel: rueidis.SentinelOption{MasterSet: "main"},
	}))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client, run
}

// TestUnreplicatedWriteOfAnotherConnection: a resent claim and a replay only read, and must still wait for what they find.
func TestUnreplicatedWriteOfAnotherConnection(t *testing.T) {
	t.Parallel()
	primary, replica, _ := startPair(t)
	config := idemredis.Config{Replicas: 1, Timeout: time.Second, SessionTimeout: -1}
	reader, claimer := openImpatient(t, primary.client(), config), openImpatient(t, primary.client(), config)
	writer := open(t, primary.client(), idemredis.Config{})
	replica.must("CLIENT", "PAUSE", "600000", "ALL")
	rec, err := writer.Create(t.Context(), record(writer, "a"))
	require.NoError(t, err)
	_, err = reader.Get(t.Context(), rec.Key)
	require.Error(t, err)
	found, err := claimer.Create(t.Context(), rec)
	require.Error(t, err)
	require.Zero(t, found)
}

// TestTooFewReplicasToWrite: under min-replicas-to-write, new keys are rejected as unavailable and a result is written when that ends.
func TestTooFewReplicasToWrite(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	store := open(t, server.client(), idemredis.Config{Timeout: time.Minute, SessionTimeout: -1})
	rec, err := store.Create(t.Context(), record(store, "a"))
	require.NoError(t, err)
	server.must("CONFIG", "SET", "min-replicas-to-write", "1")
	_, err = store.Create(t.Context(), record(store, "b"))
	require.ErrorIs(t, err, idem.ErrUnavailable)
	_, err = store.Create(t.Context(), rec)
	require.ErrorIs(t, err, idem.ErrConflict)

	server.must("CONFIG", "RESETSTAT")
	var swapping sync.WaitGroup
	swapping.Go(func() { _, err = store.Swap(t.Context(), rec.Version, rec) })
	require.Eventually(t, func() bool { return strings.Contains(server.must("INFO", "errorstats"), "NOREPLICAS") }, time.Minute, time.Millisecond)
	server.must("CONFIG", "SET", "min-replicas-to-write", "0")
	swapping.Wait()
	require.NoError(t, err)
}
