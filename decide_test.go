package idem

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPollAfter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		signalled := memoryGuard(t)
		store := struct{ Store }{NewMemoryStore(MemoryConfig{})}
		silent, err := New(store, WithSecret(make([]byte, 16)))
		require.NoError(t, err)
		after := func(g *Guard, left time.Duration) time.Duration {
			return g.pollAfter(100*time.Millisecond, &Record{LeaseUntil: g.now().Add(left)})
		}
		require.Equal(t, signalledPoll, after(signalled, time.Minute))
		require.Equal(t, 300*time.Millisecond, after(signalled, 300*time.Millisecond))
		require.Equal(t, time.Millisecond, after(signalled, time.Microsecond), "the clock may stand still")
		require.Equal(t, signalledPoll, after(signalled, -time.Minute), "the clock was set forward")

		spread := make(map[time.Duration]bool)
		for range 100 {
			poll := after(silent, time.Minute)
			require.GreaterOrEqual(t, poll, 100*time.Millisecond)
			require.Less(t, poll, 150*time.Millisecond)
			spread[poll] = true
		}
		require.Greater(t, len(spread), 50)
	})
}
