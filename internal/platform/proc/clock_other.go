//go:build !linux && !darwin

package proc

import (
	"errors"
	"time"
)

// BootID is not supported on this system.
func BootID() (string, error) { return "", errors.New("only Linux and macOS provide one") }

func clock() string { return "" }

func uptime() time.Duration { return 0 }

func slept() time.Duration { return -1 }

func drifts() bool { return false }
