package app

import (
	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/charset"
)

// AddEncoding adds --encoding, and completes its common values. It sets value to a name from
// [charset.Lookup].
func AddEncoding(cmd *cobra.Command, value *string, usage string) {
	parse := func(text string) (string, error) {
		if text == "" {
			return "", WrongValue("--encoding is empty")
		}
		name, known := charset.Lookup(text)
		if !known {
			return "", WrongValue("--encoding: %q is unknown: use a name from the WHATWG Encoding Standard, "+
				"such as utf-8, windows-1252, gb18030 or shift_jis", text)
		}
		return name, nil
	}
	cmd.Flags().Var(flag[string]{value, "string", parse, func(text string) string { return text }}, "encoding", usage)
	common := []string{
		charset.UTF8, "windows-1250", "windows-1251", "windows-1252", "gb18030", "big5", "shift_jis", "euc-kr",
	}
	_ = cmd.RegisterFlagCompletionFunc("encoding", cobra.FixedCompletions(common, cobra.ShellCompDirectiveNoFileComp))
}
