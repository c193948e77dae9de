package shown

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
)

// Periodic reports whether a record is that of a job with --once-per or idem.WithOncePer.
func Periodic(rec *idem.Record) bool {
	return period.InRecord(rec.BuiltinKind(), rec.Key.Scope, rec.Key.ID)
}

// PeriodEnded reports whether a record is that of a job whose period is known to have ended.
func PeriodEnded(rec *idem.Record) bool {
	return Periodic(rec) && period.Ended(rec.Key.Scope, rec.Key.ID)
}

// PeriodMayHaveEnded is PeriodEnded, but also true if the key does not determine the end of its
// period, as for a boot or a zone without a name.
func PeriodMayHaveEnded(rec *idem.Record) bool {
	if !Periodic(rec) {
		return false
	}
	_, end := period.OfKey(rec.Key.Scope, rec.Key.ID)
	return !time.Now().Before(end)
}

// GivenUp reports whether a command's failure is replayed until an operator acts. A key with a period does not count: purging it
// would exceed a quota, and marking it would skip the period's run.
func GivenUp(rec *idem.Record) bool {
	_, resolved := rec.Settled()
	return rec.State == idem.Failed && rec.BuiltinKind() == kind.Run && !resolved && !Periodic(rec)
}

// NextCall returns the words that follow "the next call", where does is what a call with the record's key does. Every promise of a
// retry passes through it, because a periodic job uses a key only until its period ends.
func NextCall(rec *idem.Record, does string) string {
	if !Periodic(rec) {
		return does
	}
	switch name, end := period.OfKey(rec.Key.Scope, rec.Key.ID); {
	case end.IsZero():
		return does + ", unless the period " + name + " has ended"
	case PeriodEnded(rec):
		return "uses a new key: the period " + name + " has ended"
	}
	return does
}
