package records

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

const (
	// terminalLimit is how many things a list shows on a terminal without --limit.
	terminalLimit = 100
	// noLimitGiven is a value that the flag rejects.
	noLimitGiven = -1
)

// AddLimit adds the flag --limit of a list. Its value must pass through Limit.
func AddLimit(cmd *cobra.Command, limit *int, things string) {
	usage := fmt.Sprintf("list at most `N` %s; 0 means all (default %d on a terminal, otherwise all)", things, terminalLimit)
	cmd.Flags().Var(app.NewCountFlag("limit", limit, noLimitGiven), "limit", usage)
	cmd.Flags().Lookup("limit").DefValue = ""
}

// Limit returns how many things to list, or 0 for all. Only a terminal has a default limit, because
// a program would take the first part for the whole list.
func Limit(flag int, term render.Terminal) int {
	switch {
	case flag != noLimitGiven:
		return flag
	case term.IsTTY:
		return terminalLimit
	}
	return 0
}
