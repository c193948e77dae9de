//go:build !linux && !windows

package disk

import "os"

// SyncData makes the content of a file durable, by whomever it was written.
func SyncData(f *os.File) error { return f.Sync() }
