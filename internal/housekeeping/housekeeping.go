// Package housekeeping marks writes that no caller has asked for. Marked expiry spares the disk, by
// removing expired records from a sorted run only in bulk. On a full disk, the bucket writes of a
// marked transaction may use part of the reserve.
package housekeeping

import (
	"context"
	"sync/atomic"
)

type marker struct{}

// Mark returns a context whose writes are housekeeping.
func Mark(ctx context.Context) context.Context { return context.WithValue(ctx, marker{}, marker{}) }

// Marked reports whether ctx derives from a result of Mark.
func Marked(ctx context.Context) bool { return ctx.Value(marker{}) != nil }

type resumer struct{}

// MarkResumable is Mark for a janitor, which calls again soon if the store sets unfinished.
func MarkResumable(ctx context.Context, unfinished *atomic.Bool) context.Context {
	return context.WithValue(Mark(ctx), resumer{}, unfinished)
}

// Unfinished returns the flag that was given to MarkResumable, or nil.
func Unfinished(ctx context.Context) *atomic.Bool {
	unfinished, _ := ctx.Value(resumer{}).(*atomic.Bool)
	return unfinished
}
