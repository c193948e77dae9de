package expiry

import (
	"encoding/json"
	"time"
)

// This file marks the expiry that idemctl run has given to a record, so that a later call
// can shorten it without undoing what an operator or an earlier release has set.
//
// The mark is a field of the command's result. It is a stored format, described in docs/format.md.

// ownField is the name of the mark in the JSON of result.Command.
const ownField = "own_expiry"

// leeway allows for a store that rounds its times.
const leeway = time.Second

// Own marks an expiry that run has set. Its durations count from the record's UpdatedAt, or from the end of
// its wait if it has one.
type Own struct {
	// Kept leads to the expiry that run has set. The mark is void if the record has another.
	Kept time.Duration `json:"kept_ns"`
	// Least leads to the expiry that others had set before run moved it, or have asked for since.
	Least time.Duration `json:"least_ns,omitempty"`
}

// Earliest returns the earliest expiry that run may give to a record with the given value, start
// of retention and expiry. Without a valid mark, that is the expiry that it has.
func Earliest(value []byte, from, expires time.Time) time.Time {
	var fields map[string]json.RawMessage
	var m Own
	if json.Unmarshal(value, &fields) != nil || json.Unmarshal(fields[ownField], &m) != nil {
		return expires
	}
	if (expires.Sub(from) - m.Kept).Abs() > leeway {
		return expires
	}
	return from.Add(m.Least)
}

// SetOwn returns a result with the mark, and with all its other fields, including those of later
// releases. It returns a value that is no result as it is.
func SetOwn(value []byte, m Own) []byte {
	var fields map[string]json.RawMessage
	if json.Unmarshal(value, &fields) != nil || fields == nil {
		return value
	}
	mark, err := json.Marshal(m)
	if err != nil {
		return value
	}
	fields[ownField] = mark
	marked, err := json.Marshal(fields)
	if err != nil {
		return value
	}
	return marked
}
