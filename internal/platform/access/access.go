// Package access gives a new file the access rights of the file that it accompanies or replaces.
package access

import "os"

// Purpose is what a new file is for. It decides whether Copy calls chown under a seccomp filter, which may kill the caller, as
// systemd's ~@privileged does. Even then, Copy takes that risk only if somebody's access depends on it.
type Purpose int

const (
	// Journal never takes the risk: a store works with a private journal, or without one.
	Journal Purpose = iota
	// Sidecar stays beside the store, like its fence. Only root takes the risk, because the owner could not read what root leaves.
	Sidecar
	// Replacement takes the risk, because the users of the old file would be locked out for good.
	Replacement
)

// Copy gives f, a new file with mode 0600, the group, Linux ACL, mode and owner of the file at path, which old describes. It changes
// only what differs, and f stays private unless it gets both the group and the ACL. An error means that a user of the old file may be
// locked out; f is still usable. On Windows, Copy does nothing, because a file gets its rights from its directory.
func Copy(f *os.File, path string, old os.FileInfo, purpose Purpose) error {
	return copyRights(f, path, old, purpose)
}

// IsWider reports whether the file at path may admit a user whom the file at other keeps out, apart from its owner.
func IsWider(path, other string) bool { return isWider(path, other) }
