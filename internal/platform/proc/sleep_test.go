//go:build linux || darwin

package proc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSleptIsReadAgain(t *testing.T) {
	t.Parallel()
	const soon = 100 * time.Microsecond
	require.True(t, holdsAfter(soon, soon+time.Microsecond))
	require.False(t, holdsAfter(soon, soon+50*time.Millisecond), "after a suspend")
	require.False(t, holdsAfter(soon, -time.Hour), "after a suspend and a larger step back")
	require.False(t, holdsAfter(time.Second, time.Second), "after a suspend and an equal step back")

	lastSleep.Store(&sleepReading{slept: readSlept() + time.Hour, at: time.Now().Add(-time.Second)})
	require.InDelta(t, readSlept(), Slept(), float64(20*time.Millisecond))
}
