package idemredis_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tiered"
)

func before(t *testing.T, front idem.Store) *tiered.Store {
	t.Helper()
	back := idem.NewMemoryStore(idem.MemoryConfig{})
	t.Cleanup(func() { require.NoError(t, back.Close()) })
	store, err := tiered.New(front, back, tiered.Config{})
	require.NoError(t, err)
	return store
}

// TestTiered certifies Redis in front of another store.
func TestTiered(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	newFront := fresh(startServer(t).client())
	idemtest.Exercise(t, func(t *testing.T) idem.Store { return before(t, newFront(t)) })
}

// TestTieredServerLost: the store behind still has the result when Redis is emptied, evicts everything, and is gone.
func TestTieredServerLost(t *testing.T) {
	t.Parallel()
	server := startServer(t, "--appendonly", "no")
	client := server.client()
	g, err := idem.New(before(t, open(t, client, idemredis.Config{AcceptLoss: true})))
	require.NoError(t, err)
	runs := 0
	for _, trouble := range []func(){
		func() {},
		func() { require.NoError(t, client.Do(t.Context(), client.B().Flushall().Build()).Error()) },
		func() {
			for _, setting := range [][]string{{"maxmemory-policy", "allkeys-lru"}, {"maxmemory", "1mb"}} {
				_, err := server.command("CONFIG", "SET", setting[0], setting[1])
				require.NoError(t, err)
			}
			require.Eventually(t, func() bool {
				keys, err := server.command("DBSIZE")
				return err == nil && keys == "0"
			}, time.Minute, 10*time.Millisecond)
		},
		server.Kill,
	} {
		trouble()
		for range 2 {
			res, err := idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: "1"}, nil, func(context.Context, *idem.Attempt) (string, error) {
				runs++
				return "charged", nil
			})
			require.NoError(t, err)
			require.Equal(t, "charged", res.Value)
		}
	}
	require.Equal(t, 1, runs)
	require.NoError(t, g.Close())
}
