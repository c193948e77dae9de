package rules

import (
	"errors"
	"time"

	"github.com/idembolt/idem/internal/convention/period"
)

// ErrOutwaited is the error of Admit for a call that has waited for another attempt at its key, and
// whose period has ended. Otherwise, every waiting call would rerun hung work in turn, while later
// periods cannot start.
var ErrOutwaited error = &Refusal{Err: errors.New("the period ended while this call waited for another attempt")}

// Turn makes a call of idem.Do take turns with the other periods of its job. The id of the call's
// key must already have the period. A caller that repeats the call passes the same Turn.
type Turn struct {
	period.Current
	// Job is the id without the period.
	Job string
	// Limited means that the call's wait also bounds that for the run of another period.
	Limited bool
	// Marks means that the call does no work, so that it need not wait for its turn.
	Marks bool
	// Adopted, if not nil, is called with the id that the period has in another zone.
	Adopted func(id string)
	// Waiting, if not nil, is called when the call begins to wait for the run with another key.
	Waiting func(key string, left time.Duration)

	// The guard notes what the call has waited for.
	WaitedForPeriod, WaitedForKey bool
}
