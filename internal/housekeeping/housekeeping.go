// Package housekeeping marks writes that no caller has asked for. Marked expiry spares the disk, by
// removing expired records from a sorted run only in bulk. On a full disk, the bucket writes of a
// marked transaction may use part of the reserve.
package housekeeping

import "context"

type marker struct{}

// Mark returns a context whose writes are housekeeping.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, marker{}, marker{}) }

// Marked reports whether ctx derives from a result of Mark.
func Marked(ctx context.Context) bool { return ctx.Value(marker{}) != nil }
