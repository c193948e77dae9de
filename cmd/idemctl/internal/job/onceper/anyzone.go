package onceper

import "github.com/idembolt/idem/internal/convention/period"

// AnyZone reports whether the call has begun a calendar period without --tz. Its zone is then an
// accident of the machine, and does not identify the job.
func (f *Flags) AnyZone() bool { return f.tz == "" && !f.began.IsZero() }

// SameJob reports whether other names any period of the call's job. Both arguments are ids of run,
// or scopes of each.
func (f *Flags) SameJob(own, other string) bool {
	if !f.AnyZone() {
		return period.SameSchedule(own, other)
	}
	return placeOf(own).SameUnit(placeOf(other))
}

// SamePeriod reports whether other names the call's period in any zone. The arguments are as for
// SameJob.
func (f *Flags) SamePeriod(own, other string) bool {
	return placeOf(own).SamePeriod(placeOf(other), f.began)
}

// placeOf treats an id like a scope, whose escapes it leaves unchanged in all that is compared.
func placeOf(name string) period.Place {
	place, _ := period.PlaceOf(name, "") // the zero Place matches no period
	return place
}
