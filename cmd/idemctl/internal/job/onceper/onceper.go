// Package onceper has the flags --once-per and --tz, which run and each share.
package onceper

import (
	"cmp"
	"context"
	"errors"
	"time"
	_ "time/tzdata" // so that --tz works on machines and in containers without zone files

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/human"
)

// Flags are --once-per and --tz.
type Flags struct{ unit, tz string }

// Register adds the flags. addedTo names what the period becomes a part of.
func (f *Flags) Register(cmd *cobra.Command, addedTo string) {
	cmd.Flags().Var(app.NewTextFlag("once-per", &f.unit), "once-per",
		"add the current `PERIOD` to the "+addedTo+": hour, day, week, month, year, boot, or a length such as 15m, 6h or 3d")
	_ = cmd.RegisterFlagCompletionFunc("once-per", cobra.FixedCompletions(period.Words(), cobra.ShellCompDirectiveNoFileComp))
	cmd.Flags().StringVar(&f.tz, "tz", "", "time `ZONE` of --once-per (default $TZ, else the system's; a period that has run in another zone then counts as run)")
}

// schedule checks the flags, and returns what they ask for.
func (f *Flags) schedule(a *app.App) (s period.Schedule, err error) {
	word, _ := human.MatchWord(f.unit, period.Words()...)
	s.Unit, err = period.ParseUnit(word)
	switch {
	case err != nil:
		return s, app.Usage("--once-per: %w", err)
	case s.Unit == period.Boot && f.tz != "":
		return s, app.Usage("--tz does not apply to --once-per boot")
	case s.Unit == period.Boot:
		return s, nil
	}
	if s.Zone, err = period.ZoneOf(f.tz, a.Getenv); err != nil {
		return s, app.Fail(app.ExitUsage, "--tz with a name such as Europe/Berlin or UTC; a job that changes its zone runs the current period once more", "%w", err)
	}
	s.AnyZone, s.Inherited = f.tz == "", a.Getenv(period.Variable)
	return s, nil
}

// Begin returns the period of a call that begins now, which is zero without --once-per. It makes
// the call's retention cover the period, and its commands inherit it.
func (f *Flags) Begin(a *app.App, call *job.Flags, now time.Time) (period.Current, error) {
	if f.unit == "" && f.tz != "" {
		return period.Current{}, app.Usage("--tz requires --once-per")
	} else if f.unit == "" {
		return period.Current{}, nil
	}
	s, err := f.schedule(a)
	if err != nil {
		return period.Current{}, err
	}
	if call.RetentionSet {
		s.Retention = call.Retention
	}
	p, err := s.Begin(context.Background(), now)
	if errors.As(err, new(*period.ShortRetention)) {
		return p, app.Usage("--retention %w, so the command would run twice in it", err)
	} else if err != nil {
		return p, app.Fail(app.ExitRunFailure, "", "--once-per %s: %w", s.Unit, err)
	}
	call.Retention, call.PeriodEnv = cmp.Or(p.Retention, idem.MaxRetention), p.Env()
	return p, nil
}
