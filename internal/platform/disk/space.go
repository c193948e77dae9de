package disk

import (
	"errors"
	"syscall"
)

// IsExhausted reports whether a system call has failed because a volume or a quota is full.
func IsExhausted(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// Space is what a volume has left. It does not reflect the quota of a user or a group.
type Space struct {
	// Full reports that ordinary users have no blocks or no inodes left.
	Full bool
	// Blocks and Inodes are free, including those that only root may use.
	Blocks, Inodes uint64
}
