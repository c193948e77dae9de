package proc

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestKernelSynchronized(t *testing.T) {
	t.Parallel()
	const unfiltered, filtered = "Name:\tx\nSeccomp:\t0\nSeccomp_filters:\t0\n", "Name:\tx\nSeccomp:\t2\nSeccomp_filters:\t1\n"
	for name, tt := range map[string]struct {
		status      string
		kernel      unix.Timex
		err         error
		asked, want bool
	}{
		"synchronized":              {status: unfiltered, kernel: unix.Timex{Maxerror: 50_000}, asked: true, want: true},
		"hardware clock left alone": {status: unfiltered, kernel: unix.Timex{Maxerror: 50_000, Status: unix.STA_UNSYNC}, asked: true, want: true},
		"kernel without seccomp":    {status: "Name:\tx\n", kernel: unix.Timex{Maxerror: 50_000}, asked: true, want: true},
		"unsynchronized":            {status: unfiltered, kernel: unix.Timex{Maxerror: 16_000_000, Status: unix.STA_UNSYNC}, asked: true},
		"call rejected":             {status: unfiltered, err: unix.EPERM, asked: true},
		"filter that may kill":      {status: filtered, kernel: unix.Timex{Maxerror: 50_000}},
	} {
		asked := false
		got := kernelSynchronized([]byte(tt.status), func(state *unix.Timex) (int, error) {
			require.Zero(t, *state, "the call must not set the clock")
			asked, *state = true, tt.kernel
			return 0, tt.err
		})
		require.Equal(t, tt.want, got, name)
		require.Equal(t, tt.asked, asked, name)
	}
}
