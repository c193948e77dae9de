package idem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/core/rules"
)

// WithOncePer makes a call run once in each period, as idemctl run --once-per does, by adding the
// current period to the key's ID: "backup" becomes "backup@2026-11-30@UTC". Result.Record has that
// key. Pass the option to Do, Func or a batch; guards, transactions and adapters reject it.
//
// The length is "hour", "day", "week", "month", "year" or "boot", a number of days such as "3d", or
// minutes or hours that divide a day, such as "15m" or "6h". Weeks start on Monday, and days count
// from 1970-01-01. Each length and each zone is a separate job. A zone that is nil or time.Local is
// that of the machine, and a period that has run in any other zone then counts as run. If the
// program has assigned another zone to time.Local, passing that selects it like any other zone.
//
// The record is kept until a day after the period, or for a longer retention of the policy. A
// call's own WithRetention replaces that, and is a *PolicyError if it ends before the period does.
// An interrupted attempt blocks only its own period. Except under "boot", it expires like any other
// record of that period, and does not stay for 90 days.
//
// While the run of another period is in progress, the call waits for it: until its own period or
// its context ends, or for WithWait if that is given. The error then matches ErrInProgress.
//
// A call inside a running job with the same length and zone takes that job's period, so the steps
// of one night stay together across midnight. The job is a call whose context it was given, or the
// idemctl run or each that started the program. A nested call may wait for a whole period, and its
// record is kept for at least a period and a day.
func WithOncePer(length string, zone *time.Location) CallOption {
	begin := func(ctx context.Context, retention time.Duration) (period.Current, error) {
		s := period.Schedule{Retention: retention, AnyZone: zone == nil || period.IsMachineZone(zone), Inherited: os.Getenv(period.Variable)}
		var err error
		if s.Unit, err = period.ParseUnit(length); err != nil {
			return period.Current{}, rules.Misuse(fmt.Errorf("%w: WithOncePer: %w", ErrInvalidInput, err))
		}
		if !s.AnyZone {
			s.Zone = period.ZoneAt(zone)
		} else if s.Zone, err = period.ZoneOf("", os.Getenv); err != nil && s.Unit != period.Boot {
			return period.Current{}, fmt.Errorf("WithOncePer: %w: correct it, or import time/tzdata if the machine has no zone files", err)
		}
		current, err := s.Begin(ctx, time.Now())
		if short, ok := errors.AsType[*period.ShortRetention](err); ok {
			err = &PolicyError{Field: "Retention", Rule: short.Error() + ", so the function would run twice in it"}
		}
		return current, err
	}
	return callOption(func(c *callSettings) { c.beginPeriod = begin })
}

// enterPeriod applies WithOncePer to the call's key and to its own copy of the settings.
func (c *call) enterPeriod(ctx context.Context) error {
	if !c.isPlain() {
		return rules.Misuse(fmt.Errorf("%w: WithOncePer applies only to Do, Func and batches", ErrInvalidInput))
	}
	var retention time.Duration
	if c.asked.retention {
		retention = c.policy.Retention
	}
	current, err := c.beginPeriod(ctx, retention)
	if err != nil {
		return err
	}
	c.policy.Retention, c.retains = max(c.policy.Retention, cmp.Or(current.Retention, MaxRetention)), true
	c.rules.Turn = &rules.Turn{Current: current, Job: c.key.ID, Limited: c.setsWait}
	c.inPeriod = current.Calendar()
	c.key.ID = period.ID(c.key.ID, current.Name)
	return c.key.Validate()
}
