//go:build !linux

package stall

import "testing"

func startDisk(b *testing.B) medium {
	b.Skip("delaying syncs requires Linux")
	return nil
}
