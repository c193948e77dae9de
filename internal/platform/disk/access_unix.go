//go:build unix

package disk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

const (
	rootID = 0
	// overflowID is what Linux shows for every group that the user namespace does not map.
	overflowID = 65534
	// unchanged is the ID that chown leaves alone.
	unchanged = -1
)

type rights struct {
	uid, gid int
	mode     fs.FileMode
}

func rightsOf(info fs.FileInfo) rights {
	stat := info.Sys().(*syscall.Stat_t)
	return rights{int(stat.Uid), int(stat.Gid), info.Mode().Perm()}
}

// isPrivate reports whether only the owner has access. The group's bits also limit every entry of an ACL.
func (r rights) isPrivate() bool { return r.mode&0o077 == 0 }

// copying is one call of CopyAccess.
type copying struct {
	file       *os.File
	from       string
	has, wants rights
	purpose    AccessPurpose
}

func copyRights(f *os.File, path string, old fs.FileInfo, purpose AccessPurpose) error {
	made, err := f.Stat()
	if err != nil {
		return err
	}
	c := copying{file: f, from: path, has: rightsOf(made), wants: rightsOf(old), purpose: purpose}
	if purpose != ForReplacement {
		c.wants.mode |= c.has.mode & 0o600 // its creator opens it again
	}
	err = c.group()
	if err == nil {
		err = c.permissions()
	}
	return cmp.Or(err, c.owner()) // last, because only the owner may take the other steps
}

func (c *copying) group() error {
	// Two unmapped groups look alike, and only a failing chown shows that. A replacement must not fail for a doubt.
	mayBeUnmapped := c.has.gid == overflowID && os.Getegid() != overflowID && c.purpose != ForReplacement
	switch {
	case c.has.gid == c.wants.gid && !mayBeUnmapped:
		return nil
	case c.wants.isPrivate():
		_ = c.chown(unchanged, c.wants.gid, false) // the group has no access to lose
		return nil
	}
	return c.chown(unchanged, c.wants.gid, true)
}

func (c *copying) permissions() error {
	if !c.wants.isPrivate() {
		switch err := c.acl(); {
		case err != nil && c.purpose == ForReplacement: // it is still of use to its owner
			return nil
		case err != nil:
			return fmt.Errorf("%w: copy the ACL: %w", fs.ErrPermission, err)
		}
	}
	if c.has.mode == c.wants.mode {
		return nil
	}
	return c.file.Chmod(c.wants.mode)
}

// acl also removes an ACL that the new file has inherited from its directory: the same mode would admit other users.
func (c *copying) acl() error {
	wants, wantsErr := readACL(c.from)
	has, hasErr := readACL(c.file.Name())
	if err := cmp.Or(wantsErr, hasErr); err != nil || bytes.Equal(has, wants) {
		return err
	}
	return writeACL(c.file, wants)
}

func (c *copying) owner() error {
	if c.has.uid == c.wants.uid {
		return nil
	}
	return c.chown(c.wants.uid, unchanged, true)
}

// chown follows the rule of AccessPurpose. needed specifies whether a user's access depends on the
// call.
func (c *copying) chown(uid, gid int, needed bool) error {
	worthTheRisk := needed && (c.purpose == ForReplacement || c.purpose == ForSidecar && os.Geteuid() == rootID)
	err := fs.ErrPermission
	if worthTheRisk || !isFiltered() {
		err = errors.Unwrap(c.file.Chown(uid, gid)) // without the temporary name
	}
	if err != nil {
		return fmt.Errorf("the file there belongs to user %d and group %d, which cannot be kept: %w", c.wants.uid, c.wants.gid, err)
	}
	return nil
}

func isWider(path, other string) bool {
	info, err := os.Stat(path)
	otherInfo, otherErr := os.Stat(other)
	if err != nil || otherErr != nil {
		return false
	}
	has, limit := rightsOf(info), rightsOf(otherInfo)
	switch {
	case has.mode&^limit.mode&0o066 != 0:
		return true
	case has.mode&0o060 == 0:
		return false
	}
	acl, _ := readACL(path) // one that cannot be read counts as none
	otherACL, _ := readACL(other)
	return has.gid != limit.gid || !bytes.Equal(acl, otherACL)
}
