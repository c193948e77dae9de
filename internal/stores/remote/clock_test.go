package remote

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestServerClock: an answer of the server takes 10 ms each way. The clock of this machine is years away.
func TestServerClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ahead := 3 * 365 * 24 * time.Hour
		c := NewClock()
		server := func() time.Time { return time.Now().Add(ahead) }
		ask := func() {
			sent := time.Now()
			time.Sleep(10 * time.Millisecond)
			answer := server()
			time.Sleep(10 * time.Millisecond)
			c.Learn(answer, sent)
		}
		off := func() time.Duration { return server().Sub(c.Now()).Abs() }
		ask()
		require.LessOrEqual(t, off(), 10*time.Millisecond)
		time.Sleep(time.Hour)
		require.LessOrEqual(t, off(), 10*time.Millisecond)

		ahead += time.Hour // the server's clock is set forward
		ask()
		require.LessOrEqual(t, off(), 10*time.Millisecond)

		ahead -= time.Minute // and back
		last := c.Now()
		ask()
		for range 150 {
			time.Sleep(time.Second)
			now := c.Now()
			require.Equal(t, now.After(last), true, "it goes on, and never back")
			last = now
		}
		require.LessOrEqual(t, off(), 20*time.Millisecond)
	})
}
