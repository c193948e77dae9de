//go:build !linux && !darwin

package each

import "io"

// mayPrompt cannot detect a prompt here.
func mayPrompt(io.Writer) bool { return false }
