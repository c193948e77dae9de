package doubt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/internal/human"
)

// AsIs is the kinds of doubt that the user accepts.
type AsIs []Kind

// Has reports whether a kind is accepted.
func (a AsIs) Has(k Kind) bool { return slices.Contains(a, k) }

// Register adds the flag --as-is, which takes the kinds of this package and the command's own.
func (a *AsIs) Register(cmd *cobra.Command, own ...Kind) {
	f := asIsFlag{accepted: a, known: words(slices.Concat(tableKinds, valueKinds, own))}
	cmd.Flags().Var(f, "as-is",
		"accept the `KIND` of doubt about the file that an error names; repeat it for several kinds")
	// This fails only for a flag that is missing or has a completion already.
	_ = cmd.RegisterFlagCompletionFunc("as-is",
		cobra.FixedCompletions(f.known, cobra.ShellCompDirectiveNoFileComp))
}

func words(kinds []Kind) []string {
	all := make([]string, len(kinds))
	for i, k := range kinds {
		all[i] = string(k)
	}
	return all
}

type asIsFlag struct {
	accepted *AsIs
	known    []string
}

// Set implements pflag.Value.
func (f asIsFlag) Set(text string) error {
	for item := range strings.SplitSeq(text, ",") {
		word, known := human.MatchWord(strings.TrimSpace(item), f.known...)
		if !known {
			return fmt.Errorf("%q is unknown: use %s", word, strings.Join(f.known, ", "))
		}
		*f.accepted = append(*f.accepted, Kind(word))
	}
	return nil
}

// String implements pflag.Value.
func (f asIsFlag) String() string { return strings.Join(words(*f.accepted), ",") }

// Type implements pflag.Value.
func (f asIsFlag) Type() string { return "strings" }
