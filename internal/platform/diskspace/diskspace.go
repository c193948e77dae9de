// Package diskspace reports how much room a volume has.
package diskspace

import (
	"errors"
	"syscall"
)

// IsExhausted reports whether a system call has failed because a volume or a quota is full.
func IsExhausted(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
