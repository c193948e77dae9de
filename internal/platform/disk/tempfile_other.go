//go:build !windows

package disk

import (
	"fmt"
	"os"
)

func createUnlinked(dir, prefix string) (*os.File, error) {
	f, err := os.CreateTemp(dir, prefix) // mode 0600
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("%w: use a temporary directory in which open files can be removed", err)
	}
	return f, nil
}
