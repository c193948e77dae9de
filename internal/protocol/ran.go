package protocol

import (
	"errors"
	"time"

	"github.com/idembolt/idem"
)

// AfterRun returns the Idempotency-Status of a call whose handler ran, given the record and the error of idem.Do, and
// reports whether the outcome is stored. A handler without a final outcome is never "executed": if the store fails, its
// claim remains, and a retry finds the key interrupted.
func AfterRun(rec *idem.Record, err error) (status string, stored bool) {
	stored = !errors.Is(err, idem.ErrNotRecorded)
	switch {
	case rec.State.Finished():
		return "executed", stored
	case !stored, errors.Is(err, idem.ErrInterrupted):
		return string(CodeInterrupted), stored
	}
	return "released", stored
}

// Expires returns a record's expiry by store time or the wall clock, whichever is earlier. Either may be wrong, and a client must not
// be promised more retention than there is.
func Expires(store idem.Store, rec *idem.Record) time.Time {
	if offset := time.Since(idem.StoreNow(store)); offset < -time.Minute {
		return rec.ExpiresAt.Add(offset.Round(time.Second)).UTC()
	}
	return rec.ExpiresAt.UTC()
}
