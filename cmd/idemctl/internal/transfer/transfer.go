// Package transfer has the commands that export and import records.
package transfer

import (
	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// Commands returns the commands of the package.
func Commands(a *app.App) []*cobra.Command {
	return []*cobra.Command{
		newExportCommand(a),
		newImportCommand(a),
	}
}
