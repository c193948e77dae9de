package clock

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

// laptop is a machine with a store, inside a synctest bubble.
type laptop struct {
	held, drifts bool
	booted       time.Time
	slept        time.Duration
	ahead        time.Duration // how far the wall clock has been corrected or set
	clock        *Clock
}

// onLaptop runs test with a held and with a shared file.
func onLaptop(t *testing.T, name string, test func(*testing.T, *laptop)) {
	t.Helper()
	for _, held := range []bool{false, true} {
		t.Run(fmt.Sprintf("%s/held=%t", name, held), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &laptop{held: held, drifts: true, booted: time.Now()}
				l.clock = Machine{}.Start(l.read, State{}, Role{})
				test(t, l)
			})
		})
	}
}

func (l *laptop) read() Reading {
	wall := time.Now().Add(l.slept + l.ahead).UTC()
	return Reading{Wall: wall, Boot: "b", Uptime: time.Since(l.booted), Slept: l.slept, Drifts: l.drifts}
}

// pass lets the machine sleep and then work. It returns the store time of a write after that.
func (l *laptop) pass(asleep, awake time.Duration) time.Time {
	last, stored := l.clock.Now(), l.clock.Machine().Encode()
	l.slept += asleep
	time.Sleep(awake)
	if !l.held {
		l.clock = DecodeMachine(stored).Start(l.read, State{Now: last}, Role{})
	}
	return l.clock.Now()
}

// correct is pass, during which a time service moves the wall clock by d.
func (l *laptop) correct(d, asleep, awake time.Duration) time.Time {
	l.clock.Now()
	l.ahead += d
	return l.pass(asleep, awake)
}

func (l *laptop) runs(given time.Time, lease time.Duration) bool {
	return l.clock.LeaseRuns(given, given.Add(lease), l.clock.Now())
}

func TestDriftDoesNotAddUp(t *testing.T) {
	t.Parallel()
	for _, daily := range []time.Duration{2 * time.Second, -2 * time.Second} {
		for _, calls := range []time.Duration{1, 300} {
			onLaptop(t, fmt.Sprintf("%s/%d calls", daily, calls), func(t *testing.T, l *laptop) {
				for range 42 {
					l.ahead += daily
					for range calls {
						l.pass(0, day/calls)
					}
				}
				require.Less(t, l.clock.Observe().Abs(), time.Second)
				require.Empty(t, l.clock.Machine().skipped)
			})
		}
	}
}

func TestOnlyDriftIsFollowed(t *testing.T) {
	t.Parallel()
	onLaptop(t, "corrected uptime", func(t *testing.T, l *laptop) {
		l.drifts = false
		before := l.clock.Now()
		require.Equal(t, day, l.correct(2*time.Second, 0, day).Sub(before))
	})
	onLaptop(t, "step", func(t *testing.T, l *laptop) {
		before := l.pass(0, 60*day)
		require.Equal(t, time.Hour+360*time.Millisecond, l.correct(day, 0, time.Hour).Sub(before))
	})
}

func TestDriftNeverTurnsTimeBack(t *testing.T) {
	t.Parallel()
	onLaptop(t, "fast crystal", func(t *testing.T, l *laptop) {
		last := l.correct(-time.Second, 0, driftInterval-time.Second)
		for range 2000 {
			now := l.pass(0, time.Millisecond)
			require.False(t, now.Before(last))
			last = now
		}
		require.Greater(t, l.clock.Observe(), -time.Second)
	})
}

func TestDriftDuringASuspendSparesALease(t *testing.T) {
	t.Parallel()
	onLaptop(t, "six weeks", func(t *testing.T, l *laptop) {
		given := l.clock.Now()
		l.correct(84*time.Second, 42*day, time.Second)
		require.Zero(t, l.clock.Observe())
		require.True(t, l.runs(given, 30*time.Second))
	})
}

func TestLeaseOverBriefWakes(t *testing.T) {
	t.Parallel()
	const wakes = 100
	for _, awake := range []time.Duration{time.Second, 2 * time.Minute} {
		onLaptop(t, awake.String(), func(t *testing.T, l *laptop) {
			for range 2 * maxSkips { // earlier days have filled the list
				l.pass(12*time.Hour, 12*time.Hour)
			}
			evening, lease := l.pass(0, time.Hour), (wakes+1)*awake
			var duringNight []time.Time
			for range wakes {
				duringNight = append(duringNight, l.pass(30*time.Minute, awake))
				require.True(t, l.runs(evening, lease))
			}
			for i, given := range duringNight {
				require.True(t, l.runs(given, time.Duration(wakes-i)*awake), "wake %d", i)
			}
			l.pass(0, awake)
			require.False(t, l.runs(evening, lease), "every wake counts")
			l.pass(0, lease-awake)
			for i, given := range duringNight {
				require.False(t, l.runs(given, lease), "a crash in wake %d costs one lease", i)
			}
			require.Len(t, DecodeMachine(l.clock.Machine().Encode()).skipped, maxSkips)
		})
	}
}
