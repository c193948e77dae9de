package app

import (
	"context"

	"github.com/idembolt/idem/internal/core/rules"
)

// Trim shrinks a file of that size if it is mostly free, in turns with other processes. A service
// leaves that to its janitor.
func Trim(ctx context.Context, store TurnTaker, size int64) error {
	return store.Turns(ctx, func(s Store) (bool, error) {
		db, isFile := engineOf(s)
		if !isFile {
			return false, nil
		}
		moved, more, err := db.Trim(ctx, HoldTime)
		size -= moved // others may keep filling the gaps
		return more && size > 0, err
	})
}

// ReleaseDeleted frees the pages of deleted records if the file is mostly free without them. They
// count as free, but stay in their runs until those are merged.
func ReleaseDeleted(ctx context.Context, store TurnTaker) error {
	flushed := false
	return store.Turns(ctx, func(s Store) (bool, error) {
		db, isFile := engineOf(s)
		if !isFile {
			return false, nil
		}
		if flushed {
			return db.MergeRuns(ctx)
		}
		info, err := s.Info(ctx)
		if err != nil || !rules.IsMostlyFree(info.FileBytes, info.FileBytes-info.UsedBytes) {
			return false, err
		}
		flushed = true
		return true, db.Flush(ctx)
	})
}
