//go:build !windows

package broken

var systemCuts []error
