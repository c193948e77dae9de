// Package housekeeping marks writes that no caller has asked for, such as the removal of expired records. They never convert a file
// of an earlier format, because a running program of an earlier release could then not record its result. They also spare the disk,
// by removing expired records from a sorted run only in bulk.
//
// For a transaction, the mark has only one effect: on a full disk, its bucket writes may use part
// of the reserve. It converts a file like any other transaction.
package housekeeping

import (
	"context"
	"errors"
)

// ErrPostponed is returned for a marked write that would convert the file. Nothing was written. Expire reports no records instead.
var ErrPostponed = errors.New("housekeeping waits for the first write to a file of an earlier format")

type marker struct{}

// Mark returns a context whose writes are housekeeping.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, marker{}, marker{}) }

// Marked reports whether ctx derives from a result of Mark.
func Marked(ctx context.Context) bool { return ctx.Value(marker{}) != nil }
