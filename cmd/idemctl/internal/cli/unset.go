package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
)

// destructive lists the commands that delete or overwrite stored data.
func destructive() []string {
	return []string{
		"purge", "resolve", "extend", "import", "restore", "salvage --in-place", "compact", "reset-journal", "reset-clock", "outbox drop", "outbox retry",
	}
}

// isDestructive reports whether destructive lists the command, alone or with a switch that is on.
func isDestructive(cmd *cobra.Command) bool {
	return slices.ContainsFunc(destructive(), func(call string) bool {
		name, flag, needsFlag := strings.Cut(call, " --")
		return cmd.CommandPath() == "idemctl "+name && (!needsFlag || cmd.Flag(flag).Value.String() == "true")
	})
}

// mayBeEmpty reports whether a command changes no more with an empty value for the flag than with any other value.
func mayBeEmpty(flag string) bool {
	return slices.Contains([]string{"--output", "--color", "--time", "--confirm"}, flag)
}

// isIdleFilter reports whether the flag is a condition of a purge of expired records. That purge rejects every other
// condition, so an empty value cannot stand for one that would have deleted less.
func isIdleFilter(cmd *cobra.Command, flag string) bool {
	is := func(name, value string) bool { return cmd.Flag(name).Value.String() == value }
	return cmd.Name() == "purge" && (is("expired", "true") || is("state", "expired") && flag != "--state") &&
		slices.Contains([]string{"--prefix", "--match", "--state", "--kind"}, flag)
}

// rejectUnset stops a destructive command that shows signs of an unset shell variable. Quoted, the variable leaves an
// empty value, which would drop a condition. Unquoted, it makes its flag consume the next one, which may be --dry-run.
func rejectUnset(a *app.App, cmd *cobra.Command, args []string) error {
	if !isDestructive(cmd) {
		return nil
	}
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		flag, value, joined := strings.Cut(args[i], "=")
		if flag == "-o" {
			flag = "--output"
		}
		if !takesValue(cmd, flag) {
			continue
		}
		if !joined && i+1 < len(args) {
			i++
			if value = args[i]; isFlag(cmd, value) {
				return app.Usage("%s has no value before %q: check for an unset shell variable, or write %[1]s=VALUE", flag, value)
			}
		}
		if strings.Trim(value, "\r\n") == "" && !mayBeEmpty(flag) && !isIdleFilter(cmd, flag) {
			return app.Usage("%s is empty: check for an unset shell variable", flag)
		}
	}
	return job.CheckStoreVariables(a)
}

// isFlag reports whether the command would read arg as a flag, or as the end of its flags.
func isFlag(cmd *cobra.Command, arg string) bool {
	arg, _, _ = strings.Cut(arg, "=")
	if name, long := strings.CutPrefix(arg, "--"); long {
		return name == "" || cmd.Flag(name) != nil
	}
	return len(arg) > 1 && arg[0] == '-' && !strings.Contains(arg, " ") && cmd.Flags().ShorthandLookup(arg[1:2]) != nil
}
