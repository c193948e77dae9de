package app

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/spell"
)

// NewFamily makes a command that only has others. Called by itself it helps; with
// the name of a command that it does not have it fails, where cobra would help.
func NewFamily(cmd *cobra.Command, members ...*cobra.Command) *cobra.Command {
	cmd.GroupID = GroupPatterns
	cmd.Args, cmd.RunE = cobra.ArbitraryArgs, UnknownCommand
	cmd.ValidArgsFunction = cobra.NoFileCompletions
	cmd.SuggestionsMinimumDistance = 2
	cmd.AddCommand(members...)
	return cmd
}

// UnknownCommand is the own action of a command that has others: without arguments
// it helps.
func UnknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	try := cmd.CommandPath() + " --help"
	if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
		try = cmd.CommandPath() + " " + cmp.Or(spell.Nearest(args[0], similar), similar[0])
	}
	if call := MisplacedStore(cmd.CommandPath(), args[0]); call != "" {
		try = call + " COMMAND"
	}
	if sub := MeantCommand(cmd, args[0]); sub != nil { // a synonym beats a similar spelling
		try = meantCall(sub, args[0])
	}
	return Fail(ExitUsage, try, "unknown command %q", strings.TrimPrefix(cmd.CommandPath()+" "+args[0], "idemctl "))
}
