package proc

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// awakeClock is Go's monotonic clock, which stops during a suspend. bootClock continues.
const awakeClock, bootClock = unix.CLOCK_MONOTONIC, unix.CLOCK_BOOTTIME

func clock() string {
	here, err := procRoot.here()
	if err != nil || errOrigin != nil {
		return ""
	}
	return fmt.Sprintf("%s:%d", here.bootID, here.timeNS)
}

// countsSleep is true even without a boot ID, as in some containers.
func countsSleep() bool { return true }

// drifts is false because the kernel corrects the rate of both clocks with that of the wall clock.
func drifts() bool { return false }
