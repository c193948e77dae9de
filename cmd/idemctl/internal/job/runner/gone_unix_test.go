//go:build unix

package runner

import "syscall"

var errGone error = syscall.EPIPE
