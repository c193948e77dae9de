package storage

import (
	"errors"
	"fmt"
	"strings"
)

// Next steps after corruption.
const (
	RunCheck   = "see idemctl check"
	RunSalvage = "it cannot be repaired in place: stop the service and run idemctl salvage"
)

// Advise adds the next step to an ErrCorrupt that names no command yet. It returns other errors unchanged.
func Advise(err error, step string) error {
	if !errors.Is(err, ErrCorrupt) || strings.Contains(err.Error(), "idemctl ") {
		return err
	}
	return fmt.Errorf("%w; %s", err, step)
}
