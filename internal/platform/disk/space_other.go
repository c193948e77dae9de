//go:build !linux

package disk

// Capacity returns zeroes, because the size of a volume is known only on Linux.
func Capacity(string) (total, free int64) { return 0, 0 }

// SpaceOf returns the zero Space, for the same reason.
func SpaceOf(string) Space { return Space{} }
