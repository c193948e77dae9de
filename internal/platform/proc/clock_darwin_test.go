package proc

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestProcessesShareTheClock(t *testing.T) {
	const childVar = "IDEM_TEST_CLOCK_CHILD"
	if os.Getenv(childVar) != "" {
		fmt.Println(Clock(), int64(Uptime()), int64(Slept()))
		return
	}
	t.Parallel()
	require.Regexp(t, `^[[:xdigit:]-]{36}:0$`, Clock())

	// A process reads the system's clock only at its start, and then follows Go's.
	const apart = 100 * time.Millisecond
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestProcessesShareTheClock$")
	child.Env = append(os.Environ(), childVar+"=1")
	before, sleptBefore := Uptime(), Slept()
	out, err := child.Output()
	require.NoError(t, err)
	var system unix.Timespec
	require.NoError(t, unix.ClockGettime(awakeClock, &system))
	after, sleptAfter := Uptime(), Slept()

	var name string
	var up, asleep time.Duration
	_, err = fmt.Sscan(string(out), &name, &up, &asleep)
	require.NoError(t, err, "%s", out)
	require.Equal(t, Clock(), name)
	for _, reading := range []time.Duration{up, time.Duration(system.Nano())} {
		require.Greater(t, reading, before-apart)
		require.Less(t, reading, after+apart)
	}
	require.GreaterOrEqual(t, asleep, max(0, sleptBefore-apart))
	require.Less(t, asleep, sleptAfter+apart)
}
