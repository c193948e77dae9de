package boltfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	berrors "go.etcd.io/bbolt/errors"
)

func isAny(err error, targets []error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

var noSpaceErrors = append([]error{ErrNoSpace, ErrSizeLimit, berrors.ErrMaxSizeReached}, noSpaceErrnos...)

// isNoSpace reports whether err means that the file could not grow or a write found no room.
func isNoSpace(err error) bool { return isAny(err, noSpaceErrors) }

// NamesNoSpace is isNoSpace for an error of which the file has stored only the text.
func NamesNoSpace(text string) bool {
	return slices.ContainsFunc(noSpaceErrors, func(cause error) bool { return strings.HasSuffix(text, cause.Error()) })
}

// withErrno restores the errno of a commit that failed to grow the file, of which bbolt keeps only the text.
func withErrno(err error) error {
	if err == nil {
		return nil
	}
	for _, errno := range slices.Concat(noSpaceErrnos, ioErrnos) {
		if text, ok := strings.CutSuffix(err.Error(), errno.Error()); ok && !errors.Is(err, errno) {
			return fmt.Errorf("%s%w", text, errno)
		}
	}
	return err
}

var errDiskFault = errors.New("check the disk and the system log, then try again")

// Explain adds the next step to an I/O error. It returns other errors unchanged.
func Explain(err error) error {
	if err == nil || !isAny(err, ioErrnos) || errors.Is(err, errDiskFault) {
		return err
	}
	return fmt.Errorf("%w; %w", err, errDiskFault)
}
