//go:build !windows

package retry

var systemCuts []error
