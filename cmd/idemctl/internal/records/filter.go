package records

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/walltime"
	"github.com/idembolt/idem/internal/keyid"
	"github.com/idembolt/idem/internal/spelling"
)

// Filter selects records. All of its conditions must hold.
type Filter struct {
	Prefix        string
	States        []string
	Kinds         []string
	OlderThan     spelling.Cutoff
	ExpiresWithin spelling.Cutoff
	ID            string // see keyid.Matches
	Match         string
	// Sparing is for commands that delete or change records; see walltime.Offset.SparingCutoff.
	Sparing bool
}

// AddFlags adds the conditions that every command with a filter has.
func (f *Filter) AddFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	app.AddList(cmd, "state", &f.States, "only these `STATES`: "+strings.Join(StateNames(), ", "), StateNames()...)
	flags.Var(app.NewCutoffFlag(&f.OlderThan), "older-than", "only records older than this, such as 10m, 30d or 2026-11-30")
	flags.StringVar(&f.Match, "match", "", "only keys that match `GLOB`; * matches anything, slashes too")
	app.AddList(cmd, "kind", &f.Kinds, "only records of these `KINDS`: "+strings.Join(KindNames(), ", ")+", or your own")
	_ = cmd.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(KindNames(), cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.RegisterFlagCompletionFunc("state", cobra.FixedCompletions(StateNames(), cobra.ShellCompDirectiveNoFileComp))
}

// Validate returns an error of usage for a condition that nothing could fulfil.
func (f *Filter) Validate() error {
	for _, state := range f.States {
		if !slices.Contains(StateNames(), state) {
			return app.Usage("--state: unknown state %q: use %s", state, strings.Join(StateNames(), ", "))
		}
	}
	if now := time.Now(); f.OlderThan.Ago(now).After(now) {
		return app.Usage("--older-than %s is in the future and would select every record", f.OlderThan)
	}
	if _, err := path.Match(f.Match, ""); err != nil {
		return app.Usage("--match: %q is not a valid pattern", f.Match)
	}
	return nil
}

// Empty reports whether the filter selects everything.
func (f *Filter) Empty() bool {
	return f.Prefix == "" && f.Match == "" && f.ID == "" && !f.looksInside()
}

// looksInside reports whether a record must be read to be judged, which cannot
// be done with a damaged one.
func (f *Filter) looksInside() bool {
	return len(f.States)+len(f.Kinds) > 0 || !f.OlderThan.IsZero() || !f.ExpiresWithin.IsZero()
}

// Query is the part of the filter that the store can apply.
func (f *Filter) Query() idem.Query {
	return idem.Query{Prefix: f.Prefix, OmitValues: true, Expired: slices.Contains(f.States, admin.StateExpired)}
}

// Only is the part of the filter that a service can apply.
func (f *Filter) Only() (only admin.Filter) {
	if len(f.States) == 1 {
		only.State = f.States[0]
	}
	if len(f.Kinds) == 1 {
		only.Kind = f.Kinds[0]
	}
	only.ID = f.ID
	return only
}

// Selects reports whether a record from query fulfils the rest of the filter.
func (f *Filter) Selects(e *Entry, now time.Time) bool {
	switch {
	case f.Match != "" && !matchGlob(f.Match, e.Key.String()):
	case !keyid.Matches(f.ID, e.Key.ID):
	case e.Damage != nil:
		return !f.looksInside()
	case len(f.States) > 0 && !slices.Contains(f.States, e.State):
	case len(f.Kinds) > 0 && !slices.Contains(f.Kinds, e.Kind):
	case !f.OlderThan.IsZero() && e.CreatedAt.After(f.cutoff(f.OlderThan, e.Offset).Ago(now)):
	case !f.ExpiresWithin.IsZero() && e.ExpiresAt.After(f.cutoff(f.ExpiresWithin, e.Offset).Ahead(now)):
	default:
		return true
	}
	return false
}

func (f *Filter) cutoff(c spelling.Cutoff, o walltime.Offset) spelling.Cutoff {
	if f.Sparing {
		return o.SparingCutoff(c)
	}
	return o.Cutoff(c)
}

// WarnSparing explains why a date may select fewer records than ls shows for it.
func (r *Reader) WarnSparing(f *Filter) {
	if o := r.Offset(); o < 0 && o.Matters() && (f.OlderThan.IsDate() || f.ExpiresWithin.IsDate()) {
		r.app.Warn("the store's time is %s ahead of the clock, so the date selects only records that precede it by both: use a duration, or see %s",
			render.Age(r.Info.Ahead), r.app.Hint("doctor"))
	}
}

// matchGlob reports whether a pattern of path.Match fits the whole key, slashes being like
// any other character. The byte that takes their place cannot occur in a key.
func matchGlob(pattern, key string) bool {
	matched, err := path.Match(strings.ReplaceAll(pattern, "/", "\x01"), strings.ReplaceAll(key, "/", "\x01"))
	return err == nil && matched
}
