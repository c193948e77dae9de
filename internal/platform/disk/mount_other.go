//go:build !linux

package disk

// IsMountPoint is false: only Linux reports that a file is mounted by itself.
func IsMountPoint(string) bool { return false }
