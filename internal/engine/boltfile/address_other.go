//go:build !unix || openbsd

package boltfile

import "math"

// addressSpaceLeft is unlimited: these systems have no RLIMIT_AS.
func addressSpaceLeft() int64 { return math.MaxInt64 }
