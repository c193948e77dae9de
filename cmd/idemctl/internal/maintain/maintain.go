// Package maintain has the commands that check, mend and copy a store.
package maintain

import (
	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// Commands returns the commands of the package.
func Commands(a *app.App) []*cobra.Command {
	return []*cobra.Command{
		newCheckCommand(a),
		newPurgeCommand(a),
		newResolveCommand(a),
		newExtendCommand(a),
		newSnapshotCommand(a),
		newRestoreCommand(a),
		newSalvageCommand(a),
		newExportCommand(a),
		newImportCommand(a),
		newVerifyCommand(a),
		newCompactCommand(a),
		newResetJournalCommand(a),
		newResetClockCommand(a),
	}
}
