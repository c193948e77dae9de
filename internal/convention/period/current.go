package period

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/platform/proc"
)

const (
	// afterPeriod is how much longer than its period a record is kept by default.
	afterPeriod = dayLength
	// overlapPoll is the longest pause between two checks of another period's run.
	overlapPoll = 500 * time.Millisecond
)

// ErrEnded ends a call whose period is over before its turn has come.
var ErrEnded = errors.New("the period ended while the call waited for the run of another period")

// Schedule is what a periodic call asks for.
type Schedule struct {
	Unit      Unit
	Zone      Zone          // unused for Boot
	AnyZone   bool          // the zone is an accident of the machine, and does not identify the job
	Retention time.Duration // 0 unless the call has chosen one
	Inherited string        // the value of Variable
}

// Current is the period of one call. It is zero for a call without one.
type Current struct {
	Name string
	// End is when the call stops waiting for its turn: the end of its period, or for a nested call
	// a whole period after its start. It is zero without a calendar period.
	End time.Time
	// Retention covers the period. For Boot, it is that of the schedule.
	Retention time.Duration
	// KeptUntil is the earliest expiry of a record that a call with the same schedule has written
	// in a calendar period.
	KeptUntil time.Time
	AnyZone   bool

	began     time.Time // when the call or its enclosing job began
	inherited string
}

// ShortRetention is the error for a retention after which a key would run twice in its period.
type ShortRetention struct {
	Schedule Schedule
	Left     time.Duration
}

// Error names the retention and how much of the period is left.
func (e *ShortRetention) Error() string {
	unit := string(e.Schedule.Unit)
	if e.Schedule.Unit.fixed() > 0 {
		unit = "period of " + unit
	}
	return fmt.Sprintf("%s ends before the %s does, which has %s to go", e.Schedule.Retention, unit, e.Left.Round(time.Second))
}

// Begin returns the period of a call that begins now, which is that of its enclosing job if that
// has the same unit and zone.
func (s Schedule) Begin(ctx context.Context, now time.Time) (Current, error) {
	if s.Unit == Boot {
		id, err := proc.BootID()
		if err != nil {
			return Current{}, fmt.Errorf("read the boot ID: %w", err)
		}
		return Current{Name: string(Boot) + "-" + id, Retention: s.Retention}, nil
	}
	began, nested := s.enclosing(ctx, now)
	c := Current{Name: s.Unit.Name(began, s.Zone), End: s.Unit.End(began, s.Zone), AnyZone: s.AnyZone, began: began, inherited: s.Inherited}
	left := c.End.Sub(now)
	c.Retention, c.KeptUntil = cmp.Or(s.Retention, left+afterPeriod), c.End.Add(afterPeriod)
	switch {
	case nested: // the job may outlast its period, and call this step again
		c.End = now.Add(max(left, s.Unit.Length())).Round(0)
		c.Retention = max(s.Retention, c.End.Sub(now)+afterPeriod)
		if renewBy := now.Add(time.Hour).Round(0); c.KeptUntil.Before(renewBy) {
			c.KeptUntil = renewBy
		}
	case c.Retention < left:
		return Current{}, &ShortRetention{Schedule: s, Left: left}
	case s.Retention > 0:
		start := s.Unit.Start(now, s.Zone)
		c.KeptUntil = start.Add(max(s.Retention, c.End.Sub(start)))
	}
	return c, nil
}

// Calendar reports whether the call has a period other than Boot.
func (c *Current) Calendar() bool { return !c.End.IsZero() }

// Ended reports whether End has passed.
func (c *Current) Ended() bool { return c.Calendar() && !time.Now().Before(c.End) }

// SameJob reports whether other names any period of the call's job. Both arguments are ids of
// single calls, or scopes of batches.
func (c *Current) SameJob(own, other string) bool {
	if !c.AnyZone {
		return SameSchedule(own, other)
	}
	return placeOf(own).SameUnit(placeOf(other))
}

// SamePeriod reports whether other names the call's period in any zone. The arguments are as for
// SameJob.
func (c *Current) SamePeriod(own, other string) bool {
	return placeOf(own).SamePeriod(placeOf(other), c.began)
}

// placeOf treats an id like a scope, whose escapes it leaves unchanged in all that is compared.
func placeOf(name string) Place {
	place, _ := PlaceOf(name, "") // the zero Place matches no period
	return place
}

// Pause sleeps until the next check of another period's run, at most for left. It reports false if
// ctx ends. Its random length separates two calls that have yielded to each other.
func Pause(ctx context.Context, left time.Duration) bool {
	return retry.Sleep(ctx, min(left, rand.N(overlapPoll)))
}

// Suspended reports whether the owner of a claim whose lease has ended may still continue its work.
// This process is not suspended: such a claim of its own is one whose outcome it failed to record.
func Suspended(owner string) bool {
	id, _ := proc.ParseID(proc.OfOwner(owner)) // the liveness of the zero ID is unknown
	return id.Liveness() == proc.Alive && id != proc.Self()
}
