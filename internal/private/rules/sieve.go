package rules

import (
	"context"
	"iter"
)

// Sieve lets a scan of a file omit finished records that have not expired, without decoding them.
// The scan still yields some that the sieve rejects, so that its caller can pause. The type
// parameter is always idem.Record.
type Sieve[Record any] struct {
	// Rejects sees only the State, Kind, Error and times of a record whose checksum is right, and
	// the Key if NeedsKey is set. It may run concurrently with the caller, and must keep nothing.
	Rejects  func(head *Record) bool
	NeedsKey bool
	// Omitted is told how many records of a kind and state lie before the next one that is yielded.
	Omitted func(kind, state string, count int)
}

// SiftFunc is the type of private.Sift. The type parameters are always those of package idem.
type SiftFunc[Store, Query, Record any] func(context.Context, Store, Query, *Sieve[Record]) iter.Seq2[Record, error]

// sift holds a SiftFunc, whose type arguments this package cannot import.
var sift any

// RegisterSift is like RegisterAmend.
func RegisterSift[Store, Query, Record any](f SiftFunc[Store, Query, Record]) { sift = f }

// RegisteredSift returns that function.
func RegisteredSift[Store, Query, Record any]() SiftFunc[Store, Query, Record] {
	return sift.(SiftFunc[Store, Query, Record])
}
