package idemredis_test

import (
	"context"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
)

func TestOwnerWithoutHeartbeat(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	leases, beats := open(t, server.client(), idemredis.Config{SessionTimeout: -1}), open(t, server.client(), idemredis.Config{})
	server.must("ACL", "SETUSER", "default", "-info") // a server that has just started would report nobody dead
	require.True(t, beats.Alive(leases.Owner()))
	require.True(t, leases.Alive(beats.Owner()))
	require.False(t, beats.Alive("redis:0123"))
	require.NotRegexp(t, "^redis:", leases.Owner(), "the first release would look for its heartbeat")
}

// TestRestartLosesHeartbeat: a holder counts as alive until it has had time to notice, unless it closes the store.
func TestRestartLosesHeartbeat(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	holder := open(t, server.client(), idemredis.Config{SessionTimeout: time.Hour})
	require.Equal(t, "1", server.must("DEL", "{idem:"+holder.Owner()+"}alive"))
	server.Kill()
	server.start()
	other := open(t, server.client(), idemredis.Config{})
	require.NoError(t, holder.OwnerContext(holder.Owner()).Err())
	require.True(t, other.Alive(holder.Owner()))

	closed := open(t, server.client(), idemredis.Config{SessionTimeout: time.Hour})
	require.NoError(t, closed.Close())
	require.Eventually(t, func() bool { return !other.Alive(closed.Owner()) }, time.Minute, time.Millisecond)
}

// TestHeartbeatNotReplicated: the replica could be promoted, and would report the holder dead.
func TestHeartbeatNotReplicated(t *testing.T) {
	t.Parallel()
	primary, replica, _ := startPair(t)
	holder := openImpatient(t, primary.client(), idemredis.Config{Replicas: 1, SessionTimeout: time.Second})
	alive := holder.OwnerContext(holder.Owner())
	replica.must("REPLICAOF", "NO", "ONE")
	require.Eventually(t, func() bool { return alive.Err() != nil }, time.Minute, time.Millisecond)
	require.ErrorIs(t, context.Cause(alive), idem.ErrUnavailable)
}

// stuckRenewals is a client whose renewals ignore their deadline, as when it waits for a connection that another call is making.
type stuckRenewals struct {
	rueidis.Client
	until <-chan struct{}
}

func (c stuckRenewals) Do(ctx context.Context, command rueidis.Completed) rueidis.RedisResult {
	if command.Commands()[0] == "PEXPIRE" {
		<-c.until
	}
	return c.Client.Do(ctx, command)
}

func TestHeartbeatStuck(t *testing.T) {
	t.Parallel()
	holder := open(t, stuckRenewals{startServer(t).client(), t.Context().Done()}, idemredis.Config{SessionTimeout: time.Second})
	alive := holder.OwnerContext(holder.Owner())
	require.Eventually(t, func() bool { return alive.Err() != nil }, time.Minute, time.Millisecond)
}

// TestReplayWithoutHeartbeat: a server that rejects writes for longer than the heartbeat still serves stored results.
func TestReplayWithoutHeartbeat(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	store := open(t, server.client(), idemredis.Config{SessionTimeout: time.Second, Timeout: time.Minute})
	rec, err := store.Create(t.Context(), record(store, "a"))
	require.NoError(t, err)
	server.must("CONFIG", "SET", "min-replicas-to-write", "1")
	require.Eventually(t, func() bool { return store.OwnerContext(store.Owner()).Err() != nil }, time.Minute, time.Millisecond)
	claim := record(store, "a")
	claim.State, claim.Owner, claim.LeaseUntil = idem.Processing, store.Owner(), claim.ExpiresAt
	found, err := store.Create(t.Context(), claim)
	require.ErrorIs(t, err, idem.ErrConflict)
	require.Equal(t, rec, found)
	claim.Key.ID = "new"
	_, err = store.Create(t.Context(), claim)
	require.ErrorIs(t, err, idem.ErrUnavailable)
}
