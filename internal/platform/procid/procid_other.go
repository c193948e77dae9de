//go:build !linux

package procid

import (
	"errors"
	"fmt"
	"time"
)

// Of is not supported on this system: it returns an error that wraps
// [errors.ErrUnsupported].
func Of(pid int) (ID, error) {
	return ID{}, fmt.Errorf("identify process %d: %w", pid, errors.ErrUnsupported)
}

func probe(ID) Liveness { return Unknown }

func marked(string) Workers { return nil }

func clock() string { return "" }

func uptime() time.Duration { return 0 }

func slept() time.Duration { return -1 }

func synchronized() bool { return false }
