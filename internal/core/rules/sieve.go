package rules

// Sieve lets a scan of a file omit finished records that have not expired, without decoding them.
// The scan still yields some that the sieve rejects, so that its caller can pause. The type
// parameter is always idem.Record.
type Sieve[Record any] struct {
	// Rejects sees only the State, Kind, Error and times of a record whose checksum is right, and
	// the Key if NeedsKey is set. It may run concurrently with the caller, and must keep nothing.
	Rejects  func(head *Record) bool
	NeedsKey bool
	// Omitted receives how many records of a kind and state lie before the next one that is yielded.
	Omitted func(kind, state string, count int)
}
