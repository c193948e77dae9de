package rules

import (
	"context"
	"errors"
	"time"
)

// ErrPartial is matched by an error of Decide if the work committed before its function returned. It interrupts the key.
var ErrPartial = errors.New("the function committed part of its work, for example with a statement that commits implicitly")

// Decider runs work that commits with a marker in a SQL database. The marker decides the outcome of the key.
type Decider[Record any] interface {
	// Decide is called once the guard has claimed the key. It returns nil if the marker holds the outcome of the
	// attempt's latest Run or Adopt.
	Decide(ctx context.Context, a *Marked[Record]) error
}

// Marked is the guard's side of Decide. Its records have fingerprints that do not depend on the store's secret.
type Marked[Record any] struct {
	// Retention is the least time for which to keep a marker that this call writes.
	Retention time.Duration
	// Pending is the attempt's record as completed, without a result. Its UpdatedAt is the store's time before Decide.
	Pending Record
	// Run calls the function. It returns a completed or permanently failed record, or any other error.
	Run func(context.Context) (Record, error)
	// Adopt takes the outcome from an existing marker. It fails if that was written for another input. The guard's
	// record expires at the given record's ExpiresAt, which must be in the store's time.
	Adopt func(Record) error
}
