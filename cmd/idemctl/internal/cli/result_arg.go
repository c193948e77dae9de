package cli

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// resultFileArg returns the --result-file of a rejected call, or "". It parses the arguments again,
// because the first invalid flag has stopped the parser.
func resultFileArg(root *cobra.Command, args []string) (name string) {
	cmd, rest, err := root.Find(args)
	if i := slices.Index(args, "run"); cmd == root && i >= 0 {
		// cobra has taken the command for the value of an unknown flag before it.
		cmd, rest, err = root.Find(slices.Concat(args[i:i+1], args[:i], args[i+1:]))
	}
	if err != nil {
		return ""
	}
	flags := cmd.Flags()
	flags.ParseErrorsAllowlist.UnknownFlagsHandling = pflag.IgnoreUnknownFlag
	// Before an explicit "--", a word is a stray value, and not the start of the command.
	flags.SetInterspersed(slices.Contains(rest, "--"))
	for {
		err := flags.ParseAll(rest, func(flag *pflag.Flag, value string) error {
			if flag.Name == "result-file" && value != "" {
				name = value
			}
			return nil
		})
		malformed, ok := errors.AsType[*pflag.InvalidSyntaxError](err)
		if !ok {
			return name
		}
		// pflag can skip an unknown flag, but not a malformed one such as ---key.
		rest = slices.Clone(rest)
		rest[slices.Index(rest, malformed.GetSpecifiedFlag())] = "--unknown"
	}
}
