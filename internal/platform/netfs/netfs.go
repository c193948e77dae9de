// Package netfs recognizes network file systems, whose locks and memory maps differ from those of a local disk.
package netfs

// Name returns the name of the network file system that holds path. It returns "" for a local one, for a path that cannot be
// examined, and outside Linux.
func Name(path string) string { return name(path) }
