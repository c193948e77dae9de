// Package ownexpiry marks the expiry that idemctl run has given to a record, so that a later call
// can shorten it without undoing what an operator or an earlier release has set.
//
// The mark is a field of the command's result. It is a stored format, described in docs/format.md.
package ownexpiry

import (
	"encoding/json"
	"time"
)

// field is the name of the mark in the JSON of runvalue.Result.
const field = "own_expiry"

// leeway allows for a store that rounds its times.
const leeway = time.Second

// Mark describes an expiry. Its durations count from the record's UpdatedAt, or from the end of
// its wait if it has one.
type Mark struct {
	// Kept leads to the expiry that run has set. The mark is void if the record has another.
	Kept time.Duration `json:"kept_ns"`
	// Least leads to the expiry that others had set before run moved it, or have asked for since.
	Least time.Duration `json:"least_ns,omitempty"`
}

// Least returns the earliest expiry that run may give to a record with the given value, start
// of retention and expiry. Without a valid mark, that is the expiry that it has.
func Least(value []byte, from, expires time.Time) time.Time {
	var fields map[string]json.RawMessage
	var m Mark
	if json.Unmarshal(value, &fields) != nil || json.Unmarshal(fields[field], &m) != nil {
		return expires
	}
	if (expires.Sub(from) - m.Kept).Abs() > leeway {
		return expires
	}
	return from.Add(m.Least)
}

// Set returns a result with the mark, and with all its other fields, including those of later
// releases. It returns a value that is no result as it is.
func Set(value []byte, m Mark) []byte {
	var fields map[string]json.RawMessage
	if json.Unmarshal(value, &fields) != nil || fields == nil {
		return value
	}
	mark, err := json.Marshal(m)
	if err != nil {
		return value
	}
	fields[field] = mark
	marked, err := json.Marshal(fields)
	if err != nil {
		return value
	}
	return marked
}
