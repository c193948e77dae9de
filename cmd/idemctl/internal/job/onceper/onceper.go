// Package onceper has what run and each share of --once-per: its flags, the current period, and the retention that covers it.
package onceper

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/platform/proc"
)

const (
	// afterPeriod is how much longer than its period a record is kept by default.
	afterPeriod = 24 * time.Hour
	// perBoot is the value of --once-per that is not a calendar period.
	perBoot = "boot"
)

// Flags are --once-per and --tz.
type Flags struct {
	unit, tz string
	began    time.Time // see Begin
}

// Period is the period in which a call began. It is zero without --once-per.
type Period struct {
	Name string
	End  time.Time // zero without a calendar period
	// KeptUntil is the earliest expiry of a record that a call with the same flags has written in a calendar period.
	KeptUntil time.Time
}

// Ended reports whether a period with the given end is over. The zero time stands for no calendar period.
func Ended(end time.Time) bool { return !end.IsZero() && !time.Now().Before(end) }

// Register adds the flags. addedTo names what the period becomes a part of.
func (f *Flags) Register(cmd *cobra.Command, addedTo string) {
	app.AddChoice(cmd, "once-per", &f.unit, "", "add the current `PERIOD` to the "+addedTo+": hour, day, week, month or boot",
		string(period.Hour), string(period.Day), string(period.Week), string(period.Month), perBoot)
	cmd.Flags().StringVar(&f.tz, "tz", "", "time `ZONE` of --once-per (default $TZ, else the system's; a period that has run in another zone then counts as run)")
}

// Validate checks what the flags' own syntax does not.
func (f *Flags) Validate() error {
	switch {
	case f.tz != "" && f.unit == "":
		return app.Usage("--tz requires --once-per")
	case f.tz != "" && f.unit == perBoot:
		return app.Usage("--tz does not apply to --once-per boot")
	}
	return nil
}

// Begin returns the period of a call that begins now, and makes the call's retention cover it.
func (f *Flags) Begin(a *app.App, call *job.Flags, now time.Time) (Period, error) {
	switch f.unit {
	case "":
		return Period{}, nil
	case perBoot:
		return beginBoot(call)
	}
	z, err := zoneOf(a, f.tz)
	if err != nil {
		return Period{}, err
	}
	unit := period.Unit(f.unit)
	p := Period{Name: unit.Name(now, z), End: unit.End(now, z)}
	if err := cover(call, unit, p.End.Sub(now)); err != nil {
		return Period{}, err
	}
	p.KeptUntil = p.End.Add(afterPeriod)
	if call.RetentionSet {
		start := unit.Start(now, z)
		p.KeptUntil = start.Add(max(call.Retention, p.End.Sub(start)))
	}
	f.began = now
	return p, nil
}

func beginBoot(call *job.Flags) (Period, error) {
	id, err := proc.BootID()
	if err != nil {
		return Period{}, app.Fail(app.ExitRunFailure, "", "--once-per boot: read the boot ID: %w", err)
	}
	if !call.RetentionSet {
		call.Retention = idem.MaxRetention
	}
	return Period{Name: period.Boot(id)}, nil
}

// cover makes the retention reach to the end of the period, so that the key is
// not used twice in it.
func cover(f *job.Flags, p period.Unit, left time.Duration) error {
	switch {
	case !f.RetentionSet:
		f.Retention = left + afterPeriod
	case f.Retention < left:
		return app.Usage("--retention %s ends before the %s does, which has %s to go, so the command would run twice in it",
			f.Retention, p, left.Round(time.Second))
	}
	return nil
}
