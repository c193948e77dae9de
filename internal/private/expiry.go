package private

import (
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
)

// Expiry returns how long a record is kept. A tool that applies a retention must compare it with
// the ordinary expiry, because the ExpiresAt of an unresolved record does not reach its outcome.
func Expiry(rec *idem.Record) expiry.Term {
	e := expiry.Plain(rec.ExpiresAt)
	if unfinished(rec) {
		e = expiry.Read(rec.ErrorNames, rec.UpdatedAt, rec.ExpiresAt)
	}
	return e
}

// SetExpiry is the inverse of Expiry. It must follow any change of the record's UpdatedAt.
func SetExpiry(rec *idem.Record, e expiry.Term) {
	rec.ExpiresAt = e.At
	if unfinished(rec) {
		rec.ErrorNames = e.Names(rec.UpdatedAt)
	}
}

// Retain keeps a record, and the outcome that may end it, at least until the given time. It reports
// whether that changed the record.
func Retain(rec *idem.Record, until time.Time) bool {
	e := Expiry(rec)
	later := e.Retain(until)
	if later {
		SetExpiry(rec, e)
	}
	return later
}

func unfinished(rec *idem.Record) bool {
	return rec.State == idem.Processing || rec.State == idem.Interrupted
}
