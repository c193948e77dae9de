package upgrade_test

import (
	"fmt"
	"time"

	"github.com/idembolt/idem"
)

// The recorded file imported.db has a list of keys that idemctl imported shortly after heldAt.
const (
	importedKeys      = 5000 // a sorted run of more than one table
	importedScope     = "imported"
	importedRetention = 48 * time.Hour
)

// importedKey returns the key of a row. The row's body is its number.
func importedKey(row int) idem.Key {
	return idem.Key{Scope: importedScope, ID: fmt.Sprintf("order-%d", row)}
}
