// Package disk wraps the file system calls that differ between systems: syncing and replacing
// files, their identity, paths and access rights, temporary files, and the type and free space of a
// volume.
package disk
