package backup

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
)

var errSecondMap = errors.New("a snapshot or a restore maps two files, so a 32-bit process can fail at half the size of " +
	"its largest store: stop the store's programs, and then use a 64-bit idemctl, " +
	"or idemctl export and idemctl import")

// explainSecondMap adds the cause and the alternatives to the error of a copy that a process of so
// many bits could not map. When a map grows, bbolt keeps only the text of the error.
func explainSecondMap(err error, bits int) error {
	if err == nil || bits > 32 || !strings.Contains(err.Error(), syscall.ENOMEM.Error()) {
		return err
	}
	return fmt.Errorf("%w; %w", err, errSecondMap)
}
