package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const (
	aclAttribute     = "system.posix_acl_access"
	largestAttribute = 64 << 10
)

// isFiltered reports whether a seccomp filter may apply. A kernel without seccomp answers EINVAL.
func isFiltered() bool {
	mode, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0)
	return mode != 0 || err != nil && !errors.Is(err, unix.EINVAL)
}

// readACL returns nil for a file without an ACL.
func readACL(path string) ([]byte, error) {
	acl := make([]byte, largestAttribute)
	n, err := unix.Getxattr(path, aclAttribute, acl)
	switch {
	case errors.Is(err, unix.ENODATA), errors.Is(err, errors.ErrUnsupported):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return acl[:n], nil
}

func writeACL(f *os.File, acl []byte) error {
	if acl == nil {
		return unix.Fremovexattr(int(f.Fd()), aclAttribute)
	}
	return unix.Fsetxattr(int(f.Fd()), aclAttribute, acl, 0)
}
