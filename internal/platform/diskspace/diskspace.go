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

// State is what a volume has left. It does not reflect the quota of a user or a group.
type State struct {
	// Full reports that ordinary users have no blocks or no inodes left.
	Full bool
	// Blocks and Inodes are free, including those that only root may use.
	Blocks, Inodes uint64
}
