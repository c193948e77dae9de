package idemredis_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/idemtest"
)

// fresh makes stores that share a server and nothing else. Their timeout allows for the largest
// value on a busy machine.
func fresh(client rueidis.Client) func(t *testing.T) idem.Store {
	var made atomic.Int64
	return func(t *testing.T) idem.Store {
		return open(t, client, idemredis.Config{Prefix: fmt.Sprintf("test-%d", made.Add(1)), Timeout: time.Minute})
	}
}

func open(t testing.TB, client rueidis.Client, c idemredis.Config) *idemredis.Store {
	t.Helper()
	store, err := idemredis.Open(t.Context(), client, c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

// openImpatient returns a store whose Timeout is short. The machine may stand still for longer while it is opened, so that is tried until it
// works. The store has then heard the server's time several times, and knows it well.
func openImpatient(t *testing.T, client rueidis.Client, c idemredis.Config) (store *idemredis.Store) {
	t.Helper()
	require.Eventually(t, func() bool {
		opened, err := idemredis.Open(t.Context(), client, c)
		for range 3 {
			if err != nil {
				break
			}
			if err = opened.Delete(t.Context(), idem.Key{Scope: "charge", ID: "none"}, 1); errors.Is(err, idem.ErrNotFound) {
				err = nil
			}
		}
		if err == nil {
			store = opened
		} else if opened != nil {
			_ = opened.Close()
		}
		return err == nil
	}, time.Minute, time.Millisecond)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

func TestStore(t *testing.T) {
	t.Parallel()
	idemtest.Exercise(t, fresh(startServer(t).client()), idemtest.SelfExpiring())
}

// TestSecretOfAnotherStore: records that come from there are recognised.
func TestSecretOfAnotherStore(t *testing.T) {
	t.Parallel()
	client, secret := startServer(t).client(), []byte("0123456789abcdef0123456789abcdef")
	for range 2 {
		require.Equal(t, secret, open(t, client, idemredis.Config{Secret: secret}).Secret())
	}
	require.Equal(t, secret, open(t, client, idemredis.Config{}).Secret())
	_, err := idemredis.Open(t.Context(), client, idemredis.Config{Secret: []byte("another one, also of 32 bytes...")})
	require.ErrorContains(t, err, "a different secret from Config.Secret")
	_, err = idemredis.Open(t.Context(), client, idemredis.Config{Secret: []byte("short")})
	require.ErrorContains(t, err, "must have 32 bytes")
}
