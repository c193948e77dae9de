//go:build !linux

package flush

import "errors"

// Supported reports whether the platform can flush a file system, wait for that, and report errors.
const Supported = false

func openVolume(string) (volume, error) { return nil, errors.ErrUnsupported }

func mountID(string) string { return "" }
