//go:build !linux && !darwin

package runonce

import "io"

// mayPrompt cannot detect a prompt here.
func mayPrompt(io.Writer) bool { return false }
