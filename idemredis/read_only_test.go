package idemredis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
)

// TestOpenOnReplica checks that a store reads from a replica, answers no claim there, and works fully after a promotion.
func TestOpenOnReplica(t *testing.T) {
	t.Parallel()
	primary, replica, _ := startPair(t)
	writer := open(t, primary.client(), idemredis.Config{Replicas: 1})
	kept, err := writer.Create(t.Context(), record(writer, "kept"))
	require.NoError(t, err)

	_, err = idemredis.Open(t.Context(), replica.client(), idemredis.Config{RequirePrimary: true, Timeout: time.Second})
	require.ErrorIs(t, err, idem.ErrUnavailable)
	store := openImpatient(t, replica.client(), idemredis.Config{Timeout: time.Second})
	found, err := store.Get(t.Context(), kept.Key)
	require.NoError(t, err)
	require.Equal(t, kept, found)
	_, err = store.Create(t.Context(), record(store, "kept"))
	require.ErrorContains(t, err, "connect to the primary")

	promote(t, primary, replica)
	require.Eventually(t, func() bool { return strings.HasPrefix(store.Owner(), "redis:") }, time.Minute, 10*time.Millisecond)
	require.NoError(t, store.OwnerContext(store.Owner()).Err())
	awaitWriteOn(t, store, replica)
}

// TestDemotedServerAnswersNoClaim checks a process that has lost its session because its server became a replica.
func TestDemotedServerAnswersNoClaim(t *testing.T) {
	t.Parallel()
	old, promoted, ports := startPair(t)
	store := openImpatient(t, old.client(), idemredis.Config{Timeout: time.Second, SessionTimeout: 2 * time.Second, CacheBytes: -1})
	claim := record(store, "kept")
	_, err := store.Create(t.Context(), claim)
	require.NoError(t, err)
	claim.State, claim.Owner, claim.LeaseUntil = idem.Processing, store.Owner(), claim.ExpiresAt

	promote(t, old, promoted)
	old.must("REPLICAOF", "127.0.0.1", ports[1])
	<-store.OwnerContext(claim.Owner).Done()
	_, err = store.Create(t.Context(), claim)
	require.ErrorIs(t, err, idem.ErrUnavailable)
}
