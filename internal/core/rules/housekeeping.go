package rules

import (
	"context"
	"sync/atomic"
)

// This file marks writes that no caller has asked for. Marked expiry spares the disk, by
// removing expired records from a sorted run only in bulk. On a full disk, the bucket writes of a
// marked transaction may use part of the reserve.

type housekeepingKey struct{}

// Housekeeping returns a context whose writes are housekeeping.
func Housekeeping(ctx context.Context) context.Context {
	return ResumableHousekeeping(ctx, UnfinishedHousekeeping(ctx))
}

// IsHousekeeping reports whether ctx derives from a result of Housekeeping.
func IsHousekeeping(ctx context.Context) bool { return ctx.Value(housekeepingKey{}) != nil }

// ResumableHousekeeping is Housekeeping for a janitor, which calls again soon if the store sets unfinished.
func ResumableHousekeeping(ctx context.Context, unfinished *atomic.Bool) context.Context {
	return context.WithValue(ctx, housekeepingKey{}, unfinished)
}

// UnfinishedHousekeeping returns the flag that was given to ResumableHousekeeping, or nil.
func UnfinishedHousekeeping(ctx context.Context) *atomic.Bool {
	unfinished, _ := ctx.Value(housekeepingKey{}).(*atomic.Bool)
	return unfinished
}
