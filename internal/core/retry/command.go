package retry

import "os/exec"

// CutShortBy returns what an exit code reports if it leaves the outcome of the command's work
// unknown, and otherwise "". idemctl and idem.Classify share this list.
func CutShortBy(code int) string {
	switch {
	case code == 124: // timeout(1) has stopped its command
		return "a timeout"
	case 129 <= code && code <= 159: // a shell adds 128 to the signal that ended its last command
		return "a killed process"
	}
	return ""
}

// isCutCommand recognizes the error of a command that was cut short, or whose output was.
//
//nolint:errorlint // one link at a time
func isCutCommand(err error) bool {
	if exit, ok := err.(*exec.ExitError); ok && CutShortBy(exit.ExitCode()) != "" {
		return true
	}
	exit, ok := err.(interface{ ExitCode() int })
	return ok && exit.ExitCode() < 0 || err == exec.ErrWaitDelay // a signal leaves no exit code
}
