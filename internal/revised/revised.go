// Package revised lets an adapter whose fingerprint rules have changed give the guard both forms of a request.
package revised

// Input is an input of idem.Do. The type parameters are always idem.Parts and idem.Record, which this package
// cannot import.
type Input[Parts, Record any] struct {
	// Current is the request under the current rules. Every claim stores it, including a takeover.
	Current Parts
	// Earlier returns the request under the rules that wrote a record, or nil if those are the current rules.
	// The guard calls it only for a record that does not match Current.
	Earlier func(Record) Parts
	// Others return further forms of the request that match a record, such as the whole request for a record written
	// before fields were chosen. Unlike Earlier, they do not affect which parts a mismatch names.
	Others []func(Record) Parts
	// Uncompared, if set, reports whether a part may differ from the record's, or be missing on either side.
	Uncompared func(rec Record, part string) bool
	// Unverified means that only the function can tell a genuine request from a forged one. The input of an unfinished
	// attempt then does not bind the key.
	Unverified bool
	// Retries, if set, reports whether a finished imported record is a failure that this call replaces.
	Retries func(Record) bool
}
