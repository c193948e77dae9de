//go:build !linux

package durable

import (
	"errors"
	"os"
)

func readStored(*os.File, []byte, int64) error { return errors.ErrUnsupported }
