package idem

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem/internal/convention/kind"
)

// keepParts extends the chunks that the attempt's function has written for a shorter time than its record is kept.
func (a *Attempt) keepParts(end *Record) {
	ctx, cancel := a.guard.recording()
	defer cancel()
	if err := extendParts(ctx, a.guard.store, end); err != nil {
		a.guard.emit(a.call.event(EventStoreError, end, err))
	}
}

// Amend edits a stored record, which must have been read with its value. It calls change with a
// copy, and stores that if change returns true. After a conflict it repeats this with the current
// record. It leaves a running attempt alone, never shortens a record or its grace period, and
// extends the chunks of a large value first, so that no record outlives its result.
//
// Amend returns the record as it is now, with version 0 if it has expired or was removed.
func (door) Amend(ctx context.Context, s Store, rec Record, change func(*Record) bool) (Record, error) {
	return amend(ctx, s, rec, false, change)
}

// AmendRecordOnly is Amend, except that the chunks of a large value keep their expiry. Whoever
// replays the record must be able to do without them.
func (door) AmendRecordOnly(ctx context.Context, s Store, rec Record, change func(*Record) bool) (Record, error) {
	return amend(ctx, s, rec, true, change)
}

func amend(ctx context.Context, s Store, rec Record, recordOnly bool, change func(*Record) bool) (Record, error) {
	for rec.Version != 0 && !Running(s, rec) {
		next := rec.Carried() // a write changes the version and ends a grace period
		next.GraceUntil = time.Time{}
		least := next.ExpiresAt
		if !change(&next) {
			break
		}
		if next.ExpiresAt.Before(least) {
			next.ExpiresAt = least
		}
		if next.ExpiresAt.After(rec.ExpiresAt) && !recordOnly {
			if err := extendParts(ctx, s, &next); err != nil {
				return rec, err
			}
		}
		stored, err := s.Swap(ctx, rec.Version, next)
		if err == nil {
			next.Version = stored.Version // unlike stored, next still has the counts
			return next, nil
		}
		if !errors.Is(err, ErrConflict) {
			return rec, err
		}
		rec = stored
	}
	return rec, nil
}

// partMargin is how long chunks outlive their record, so that a replay that has begun can finish.
const partMargin = 10 * time.Minute

// extendParts keeps the chunks of a record's value beyond its ExpiresAt. It skips corrupt ones, which a replay reports. If it
// continues an earlier call, it gives the record that call's ExpiresAt, which the first chunks were extended for.
func extendParts(ctx context.Context, s Store, rec *Record) error {
	scope, ok := kind.PartsOf(rec.Kind, rec.Value)
	if !ok {
		return nil
	}
	progress := chunkProgress(ctx, s, rec)
	rec.ExpiresAt = progress.ExpiresAt
	until := rec.ExpiresAt.Add(partMargin)
	prefix := Key{Scope: scope, ID: kind.PartTag(rec.Key.String())}.String()
	for part, err := range s.Scan(ctx, Query{Prefix: prefix, After: progress.After}) {
		if err != nil && part.Key != (Key{}) {
			continue
		}
		key := part.Key.String()
		if err == nil {
			part, err = amend(ctx, s, part, false, func(next *Record) bool {
				short := next.ExpiresAt.Before(until)
				next.ExpiresAt = until
				return short
			})
		}
		if err != nil {
			return fmt.Errorf("extend the chunks of the result: %w", err)
		}
		progress.After, progress.Until = key, part.ExpiresAt
	}
	return nil
}
