package records

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// Filter is the selector as the flags of a command.
type Filter struct {
	selector.Selector
	given map[string]int // how often each flag was given
}

// countedFlag counts how often a flag is given.
type countedFlag struct {
	pflag.Value
	count func()
}

// Set implements pflag.Value.
func (f countedFlag) Set(text string) error {
	f.count()
	return f.Value.Set(text)
}

// RejectRepeated makes it an error of usage to repeat a flag that selects what cmd acts on. It sets
// the command's PreRunE.
func RejectRepeated(cmd *cobra.Command, name string) {
	flag, given := cmd.Flags().Lookup(name), 0
	flag.Value = countedFlag{flag.Value, func() { given++ }}
	cmd.PreRunE = func(*cobra.Command, []string) error { // not in Set: completion parses flags twice
		if given > 1 {
			return app.Usage("--%s %w", name, selector.ErrRepeated)
		}
		return nil
	}
}

// AddFlags adds every condition. "idemctl help filters" describes them.
func (f *Filter) AddFlags(a *app.App, cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Var(app.NewTextFlag("scope", &f.Scope), "scope", "only keys of this `SCOPE`, such as mail or '*:acme'")
	flags.StringVar(&f.Prefix, "prefix", "", "only keys that begin with `PREFIX`")
	flags.StringVar(&f.Match, "match", "", "only keys that match `GLOB`; * matches anything, slashes too")
	flags.Var(app.NewTextFlag("id", &f.ID), "id", "only keys with this `ID` in any scope, or with this id_hash from a log line; "+
		"it also selects the periods of a job with this id; a text that idem.IDFor hashes selects its hashed id")
	app.AddList(cmd, "kind", &f.Kinds, "only records of these `KINDS`: "+strings.Join(KindNames(), ", ")+", or your own")
	app.AddList(cmd, "state", &f.States, "only these `STATES`: "+strings.Join(selector.States(), ", "), selector.States()...)
	flags.Var(app.NewCutoffFlag(&f.OlderThan), "older-than", "only records last changed before this, such as 10m, 30d or 2026-11-30")
	flags.Var(app.NewCutoffFlag(&f.Since), "since", "only records whose last attempt began or ended since this age or date")
	flags.Var(app.NewCutoffFlag(&f.ExpiresWithin), "expires-within", "only records that expire within this time, or by this date")
	flags.Var(app.NewCutoffFlag(&f.FailingFor), "failing-for", "only keys that have been failing for this long, or since this date")
	flags.Var(app.NewTextFlag("error", &f.Error), "error", "only records whose error contains `TEXT`")
	flags.Var(app.NewTextFlag("contains", &f.Contains), "contains", "only records whose key, label, result, steps, reason or earlier error contains `TEXT`")
	f.given = make(map[string]int)
	for _, c := range f.All() {
		flag := flags.Lookup(c.Flag())
		flag.Value = countedFlag{flag.Value, func() { f.given[c.Name]++ }}
	}
	_ = cmd.RegisterFlagCompletionFunc("prefix", CompleteKeys(a))
	_ = cmd.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(KindNames(), cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.RegisterFlagCompletionFunc("state", cobra.FixedCompletions(selector.States(), cobra.ShellCompDirectiveNoFileComp))
}

// Validate returns an error of usage for a condition that nothing could fulfil. That includes a repeated flag, except a list.
// It warns of a flag whose value makes it no condition.
func (f *Filter) Validate(a *app.App) error {
	if now := time.Now(); f.OlderThan.Ago(now).After(now) {
		return app.Usage("--older-than %s is in the future and would select every record", f.OlderThan)
	}
	if err := f.Selector.Validate(); err != nil {
		return app.Fail(app.ExitUsage, "idemctl help filters", "--%w", err)
	}
	for _, c := range f.All() {
		switch {
		case f.given[c.Name] > 1 && !c.IsList():
			return app.Usage("--%s %w", c.Flag(), selector.ErrRepeated)
		case c.Value != "" || f.given[c.Name] == 0:
		case c.Name == "since" || c.Name == "expires_within" || c.Name == "failing_for":
			return app.Usage("--%s: %v", c.Flag(), selector.ErrZero)
		default:
			a.Warn("--%s is empty or zero, so it selects every record", c.Flag())
		}
	}
	return nil
}

// String returns the conditions as flags, quoted for a shell.
func (f *Filter) String() string {
	var flags []string
	for _, c := range f.Conditions() {
		separator := " "
		if strings.HasPrefix(c.Value, "-") {
			separator = "="
		}
		flags = append(flags, "--"+c.Flag()+separator+render.ShellQuote(c.Value))
	}
	return strings.Join(flags, " ")
}

// Select makes the reader yield only what the filter selects at the reader's time.
func (r *Reader) Select(f *Filter) { r.selectBy(f, f.At(r.Now(), r.Offset())) }

// SelectSparing is Select for a command that deletes or changes records. It explains why a date may select fewer than ls shows for it.
func (r *Reader) SelectSparing(f *Filter) {
	o := r.Offset()
	r.selectBy(f, f.SparingAt(r.Now(), o))
	switch {
	case !o.Matters():
	case o < 0 && (f.OlderThan.IsDate() || f.ExpiresWithin.IsDate() || f.FailingFor.IsDate()):
		r.app.Warn("the store's time is %s ahead of the clock, so the date selects only records that precede it by both: use a duration, or see %s",
			human.Age(r.Info.Ahead), r.app.Hint("doctor"))
	case o > 0 && f.Since.IsDate():
		r.app.Warn("the store's time is %s behind the clock, so the date selects only records that follow it by both: use a duration, or see %s",
			human.Age(r.Info.Behind), r.app.Hint("doctor"))
	}
}

// NamesUnique reports whether a filter asks for unique entries, whose units only their values identify.
func NamesUnique(f *Filter) bool { return slices.Contains(f.Kinds, kind.TableUnique) }
