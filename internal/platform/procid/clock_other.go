//go:build !linux && !darwin

package procid

import "time"

func clock() string { return "" }

func uptime() time.Duration { return 0 }

func slept() time.Duration { return -1 }

func drifts() bool { return false }
