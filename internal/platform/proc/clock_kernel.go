//go:build linux || darwin

package proc

import (
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// origin is one moment on Go's monotonic clock and on the system's, which is the same
// one. What time.Since adds to it is right in a testing/synctest bubble too, where
// reading the system's clock would not be.
var origin, originReading, errOrigin = readOrigin()

// readOrigin looks at the two a few times and takes the closest pair: the process may have to wait between one look and the other, and all
// that Uptime says would be ahead by that.
func readOrigin() (origin time.Time, reading time.Duration, err error) {
	closest := time.Duration(math.MaxInt64)
	for range 5 {
		var t unix.Timespec
		now := time.Now()
		if err := unix.ClockGettime(awakeClock, &t); err != nil {
			return now, 0, err
		}
		if apart := time.Since(now); apart < closest {
			closest, origin, reading = apart, now, time.Duration(t.Nano())
		}
	}
	return origin, reading, nil
}

func uptime() time.Duration { return originReading + time.Since(origin) }

// sleepReading is a result of readSlept, and a time just before it.
type sleepReading struct {
	slept time.Duration
	at    time.Time
}

var lastSleep atomic.Pointer[sleepReading]

// holdsAfter reports whether a reading is still right after so much time on the two clocks. A suspend advances only the wall clock.
// The age is bounded because a step of the wall clock could undo that.
func holdsAfter(monotonic, wall time.Duration) bool {
	return monotonic.Abs() < 10*time.Millisecond && (wall-monotonic).Abs() < time.Millisecond
}

// slept avoids the three system calls of readSlept while the clocks that need none show no suspend.
func slept() time.Duration {
	if !countsSleep() {
		return -1
	}
	now, last := time.Now(), lastSleep.Load()
	if last == nil || !holdsAfter(now.Sub(last.at), now.Round(0).Sub(last.at)) {
		last = &sleepReading{readSlept(), now}
		lastSleep.Store(last)
	}
	return last.slept
}

func readSlept() time.Duration {
	for {
		var before, boot, after unix.Timespec
		if unix.ClockGettime(awakeClock, &before) != nil || unix.ClockGettime(bootClock, &boot) != nil ||
			unix.ClockGettime(awakeClock, &after) != nil {
			return -1
		}
		if time.Duration(after.Nano()-before.Nano()) < 5*time.Millisecond { // else the process was descheduled in between
			return time.Duration(boot.Nano() - before.Nano())
		}
	}
}
