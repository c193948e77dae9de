//go:build unix && !openbsd

package boltfile

import (
	"math"

	"golang.org/x/sys/unix"
)

// addressSpaceLeft returns how many more bytes the process may map. Under a limit it is 0 if the present use is unknown.
func addressSpaceLeft() int64 {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_AS, &limit) != nil || limit.Cur >= 1<<62 { // infinity differs between systems
		return math.MaxInt64
	}
	mapped := mappedBytes()
	if mapped == 0 {
		return 0
	}
	return max(0, int64(limit.Cur)-mapped)
}
