package proc

import (
	"sync"

	"golang.org/x/sys/unix"
)

// awakeClock is Go's monotonic clock, which stops while the machine sleeps. bootClock continues.
const awakeClock, bootClock = unix.CLOCK_UPTIME_RAW, unix.CLOCK_MONOTONIC_RAW

// BootID identifies the current boot.
func BootID() (string, error) { return unix.Sysctl("kern.bootsessionuuid") }

// clock returns "" if any of the calls fails, as in a sandbox. macOS has no time namespaces.
var clock = sync.OnceValue(func() string {
	boot, err := BootID()
	if err != nil || boot == "" || errOrigin != nil || readSlept() < 0 {
		return ""
	}
	return boot + ":0"
})

func countsSleep() bool { return clock() != "" }

// drifts follows from XNU, which applies a time service's corrections only to the calendar.
func drifts() bool { return clock() != "" }
