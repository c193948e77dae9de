// Package change has the commands that change the records that the user names or selects.
package change

import (
	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// Commands returns the commands of the package.
func Commands(a *app.App) []*cobra.Command {
	return []*cobra.Command{
		newPurgeCommand(a),
		newResolveCommand(a),
		newExtendCommand(a),
	}
}
