//go:build !linux

package corruption_test

import "errors"

const canFault = false

func setReadable(uintptr, bool) error { return errors.ErrUnsupported }
