// Package repair has the commands that check, mend and copy a store.
package repair

import (
	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// Commands returns the commands of the package.
func Commands(a *app.App) []*cobra.Command {
	return []*cobra.Command{
		newCheckCommand(a),
		newSnapshotCommand(a),
		newRestoreCommand(a),
		newSalvageCommand(a),
		newVerifyCommand(a),
		newCompactCommand(a),
		newResetJournalCommand(a),
		newResetClockCommand(a),
	}
}
