package idemredis_test

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
)

// TestClaimMadeLate: the server makes a claim after its caller has given up, and has looked for it. The key is free again long before the
// lease ends.
func TestClaimMadeLate(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	client, err := rueidis.NewClient(smallClient(rueidis.ClientOption{
		InitAddress: []string{server.socket()}, DialCtxFn: dialSocket, ForceSingleClient: true,
		AlwaysPipelining: true, // as with other callers: a call then ends with its context
	}))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	store := open(t, client, idemredis.Config{Timeout: 5 * time.Minute}) // the removal must not wait for it
	warm(t, store)
	guard, err := idem.New(store)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	do := func(ctx context.Context) error {
		_, err := idem.Do(ctx, guard, idem.Key{Scope: "late", ID: "1"}, nil, func(context.Context, *idem.Attempt) (string, error) {
			return "done", nil
		})
		return err
	}

	require.NoError(t, server.Signal(syscall.SIGSTOP))
	ctx, hangUp := context.WithCancel(t.Context())
	time.AfterFunc(100*time.Millisecond, hangUp)
	require.ErrorIs(t, do(ctx), context.Canceled)
	require.NoError(t, server.Signal(syscall.SIGCONT))

	require.EventuallyWithT(t, func(t *assert.CollectT) {
		assert.NoError(t, do(context.Background()))
	}, time.Minute, 10*time.Millisecond)
}

// TestOrphanResolved: an orphan that was resolved before its removal is a result, although it keeps its owner.
func TestOrphanResolved(t *testing.T) {
	t.Parallel()
	server := startServer(t)
	client, err := rueidis.NewClient(smallClient(rueidis.ClientOption{InitAddress: []string{server.socket()}, DialCtxFn: dialSocket, ForceSingleClient: true}))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	store := open(t, client, idemredis.Config{Timeout: 5 * time.Second})
	until := store.Now().Add(time.Hour)
	claim := idem.Record{Key: idem.Key{Scope: "late", ID: "1"}, State: idem.Processing, Owner: store.Owner() + "#1", LeaseUntil: until, ExpiresAt: until}
	resolved := claim
	resolved.State = idem.Completed
	_, err = store.Create(t.Context(), resolved)
	require.NoError(t, err)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = store.Create(ended, claim)
	require.ErrorIs(t, err, context.Canceled)

	_, err = store.Create(t.Context(), claim)
	require.ErrorIs(t, err, idem.ErrUnavailable, "the same claim would be removed as the orphan")
	require.Eventually(t, func() bool {
		_, err = store.Create(t.Context(), claim)
		return !errors.Is(err, idem.ErrUnavailable)
	}, time.Minute, 10*time.Millisecond)
	require.ErrorIs(t, err, idem.ErrConflict)
}
