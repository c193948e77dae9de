package stall

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSchedule(t *testing.T) {
	l := load{rate: 30, stall: 4 * time.Second}
	require.Zero(t, l.arrival(0))
	require.Equal(t, 100*time.Millisecond, l.arrival(3))
	require.Equal(t, warmUp+l.stall+observation, l.arrival(l.total()), "rounding must not accumulate")
}

func TestHealthyBefore(t *testing.T) {
	l := load{rate: 1}
	calls := make([]call, l.total())
	firstAffected := l.callsIn(warmUp - timely)
	calls[0].failed = true
	calls[firstAffected].failed = true
	require.True(t, l.healthyBefore(calls))
	calls[firstAffected-1].failed = true
	require.False(t, l.healthyBefore(calls))
}

func TestRecovery(t *testing.T) {
	const latest = int(observation/time.Second) - stableSeconds
	failed, late := call{failed: true}, call{latency: timely + 1}
	for _, test := range []struct {
		name      string
		seconds   map[int][]call // the first calls of a second, counted from the end of the stall
		want      int
		recovered bool
	}{
		{"failures during the stall", map[int][]call{-1: {failed, failed}}, 0, true},
		{"one failure in ten", map[int][]call{0: {failed}}, 0, true},
		{"two failures in ten", map[int][]call{0: {failed, failed}}, 1, true},
		{"just in time", map[int][]call{0: {failed, {latency: timely}}}, 0, true},
		{"late successes", map[int][]call{2: {late, late}}, 3, true},
		{"relapse", map[int][]call{0: {late, late}, 9: {failed, late}}, 10, true},
		{"stable for long enough", map[int][]call{latest - 1: {late, late}}, latest, true},
		{"stable too briefly", map[int][]call{latest: {late, late}}, latest + 1, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := load{rate: 10, stall: 4 * time.Second}
			calls := make([]call, l.total())
			for second, first := range test.seconds {
				copy(calls[l.callsIn(warmUp+l.stall)+second*l.rate:], first)
			}
			seconds, recovered := l.recovery(calls)
			require.Equal(t, test.want, seconds)
			require.Equal(t, test.recovered, recovered)
		})
	}
}

func TestEffects(t *testing.T) {
	for _, test := range []struct {
		name string
		call call
		want effects
	}{
		{"recorded", call{runs: 1, stored: completed}, effects{}},
		{"rejected", call{failed: true}, effects{failed: 2}},
		{"result lost", call{runs: 1, stored: claimed}, effects{unrecorded: 2}},
		{"record lost", call{runs: 2}, effects{twice: 2, unrecorded: 2}},
		{"claim left", call{failed: true, stored: claimed}, effects{failed: 2, unstarted: 2}},
	} {
		require.Equal(t, test.want, countEffects([]call{test.call, test.call}), test.name)
	}
}
