//go:build !linux

package pagewalk

// willNeed does nothing, because the cost of that advice is known only for Linux.
func willNeed([]byte) {}
