package disk

import "os"

// This file gives a new file the access rights of the file that it accompanies or replaces.

// AccessPurpose is what a new file is for. It decides whether CopyAccess calls chown under a seccomp filter, which may kill the caller, as
// systemd's ~@privileged does. Even then, CopyAccess takes that risk only if a user's access depends on it.
type AccessPurpose int

const (
	// ForJournal never takes the risk: a store works with a private journal, or without one.
	ForJournal AccessPurpose = iota
	// ForSidecar stays alongside the store, like its fence. Only root takes the risk, because the owner could not read what root leaves.
	ForSidecar
	// ForReplacement takes the risk, because the users of the old file would be locked out for good.
	ForReplacement
)

// CopyAccess gives f, a new file with mode 0600, the group, Linux ACL, mode and owner of the file at path, which old describes. It changes
// only what differs, and f stays private unless it gets both the group and the ACL. An error means that a user of the old file may be
// locked out; f is still usable. On Windows, CopyAccess does nothing, because a file gets its rights from its directory.
func CopyAccess(f *os.File, path string, old os.FileInfo, purpose AccessPurpose) error {
	return copyRights(f, path, old, purpose)
}

// HasWiderAccess reports whether the file at path may admit a user whom the file at other keeps out, apart from its owner.
func HasWiderAccess(path, other string) bool { return isWider(path, other) }
