//go:build unix && !linux

package disk

import (
	"errors"
	"os"
)

func isFiltered() bool { return false }

func readACL(string) ([]byte, error) { return nil, nil }

func writeACL(*os.File, []byte) error { return errors.ErrUnsupported }
