//go:build !linux

package boltfile

import "time"

// release does nothing: other systems take such memory back when they need it.
func release(address, length uintptr) {}

func nap(d time.Duration) { time.Sleep(d) }

func residentBytes() int64 { return 0 }

func mappedBytes() int64 { return 0 }
