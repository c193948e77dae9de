package proc

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestClock(t *testing.T) {
	t.Parallel()
	name := Clock()
	require.Equal(t, Self().bootID, strings.Split(name, ":")[0])
	require.Equal(t, name, Clock())

	read := func() time.Duration {
		var now unix.Timespec
		require.NoError(t, unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
		return time.Duration(now.Nano())
	}
	before := read()
	got := Uptime()
	after := read()
	const apart = 100 * time.Millisecond // between the two first readings, at the start of the process
	require.GreaterOrEqual(t, got, before-apart)
	require.LessOrEqual(t, got, after+apart)

	synctest.Test(t, func(t *testing.T) {
		before := Uptime()
		time.Sleep(time.Hour)
		require.Equal(t, time.Hour, Uptime()-before)
	})
}
