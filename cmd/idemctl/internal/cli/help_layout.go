package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/manpage"
)

// setHelpLayout makes --help short for every command. It shows the first paragraph of Long, which must therefore state the
// purpose and any danger. "idemctl help COMMAND" shows all of Long. Only the root lists the global flags.
func setHelpLayout(root *cobra.Command) {
	root.SetUsageTemplate(strings.NewReplacer(
		"{{if .Runnable}}", "{{if and .Runnable (not .HasAvailableSubCommands)}}",
		"Global Flags:\n{{.InheritedFlags.FlagUsages | trimTrailingWhitespaces}}", "Global flags, such as --db and -o: idemctl --help",
		".FlagUsages", ".FlagUsagesWrapped 80",
	).Replace(root.UsageTemplate()))
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		if err := writeHelp(cmd, shortDescription(cmd)); err != nil {
			cmd.PrintErrln(err)
		}
	})
}

// shortDescription returns the first paragraph of a command's description, and where to read the others. A topic stays whole.
func shortDescription(cmd *cobra.Command) string {
	purpose, _, more := strings.Cut(cmd.Long, "\n\n")
	if !more || cmd.IsAdditionalHelpTopicCommand() {
		return cmd.Long
	}
	return purpose + "\nDetails: idemctl help" + strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name())
}

// writeHelp prints a description and, for a command, its usage, examples and flags.
func writeHelp(cmd *cobra.Command, description string) error {
	text := strings.TrimRight(description, "\n") + "\n\n"
	if !cmd.IsAdditionalHelpTopicCommand() {
		manpage.HideSwitchValues(cmd.LocalFlags())
		text += cmd.UsageString()
	}
	_, err := fmt.Fprint(cmd.OutOrStdout(), text)
	return err
}
