package disk

// This file recognizes network file systems, whose locks and memory maps differ from those of a local disk.

// NetworkFS returns the name of the network file system that holds path. It returns "" for a local one, for a path that cannot be
// examined, and outside Linux.
func NetworkFS(path string) string { return networkFS(path) }

// SharedFolderFS is NetworkFS for a folder that a virtual machine shares with its host. It reads the mount table.
func SharedFolderFS(path string) string { return sharedFolder(path) }
