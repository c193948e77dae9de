package capability

import (
	"context"

	"github.com/idembolt/idem"
)

// This file declares the administrative interfaces of stores and finds them behind wrappers.
//
// A lookup bypasses the wrappers, so it must never be used to write a record.

type (
	// Informer is a store that describes its file.
	Informer interface {
		Info(context.Context) (idem.BoltInfo, error)
	}
	briefInformer interface {
		BriefInfo(context.Context) (idem.BoltInfo, error)
	}
	// Warner is a store that reports problems of its server.
	Warner interface {
		Warnings(context.Context) []string
	}
	// noter is a store that reports the trade-offs of its server's setup.
	noter interface {
		Notes(context.Context) []string
	}
	// inspected is a store that may have been opened only for reading, because its server is unfit
	// for work. Its warnings give the reason.
	inspected interface{ Unfit() bool }
	// Historian is a store that keeps a history of calls.
	Historian interface {
		History(context.Context) ([]idem.HourCounts, error)
	}
	// Checker is a store that verifies its file.
	Checker interface {
		Check(context.Context) (idem.CheckReport, error)
	}
	// Compacter is a store that shrinks its file.
	Compacter interface {
		Compact(context.Context, func(done, all int64)) (idem.Compacted, error)
	}
	// Snapshotter is a store that copies its file.
	Snapshotter interface {
		Snapshot(context.Context) (*idem.Snapshot, error)
	}
	// wrapper returns the stores that hold its records, the authoritative one first.
	wrapper interface{ Unwrap() []idem.Store }
)

// BriefInfo describes s, and lets a file omit its totals. See idem.Internal.BriefInfo.
func BriefInfo(ctx context.Context, s Informer) (idem.BoltInfo, error) {
	switch s := s.(type) {
	case *idem.BoltStore:
		return idem.Internal.BriefInfo(ctx, s)
	case briefInformer:
		return s.BriefInfo(ctx)
	}
	return s.Info(ctx)
}

// Migrating reports whether the records of s may be spread over two stores.
func Migrating(s idem.Store) bool { return len(All[idem.Store](s)) > 1 }

// As returns the first T on the way from s to the authoritative store behind it, as errors.As does for errors.
func As[T any](s idem.Store) (T, bool) {
	found, ok := s.(T)
	if w, wraps := s.(wrapper); wraps && !ok {
		return As[T](w.Unwrap()[0])
	}
	return found, ok
}

// All returns every T among the stores that hold the records of s, the authoritative one first.
func All[T any](s idem.Store) (all []T) {
	if w, ok := s.(wrapper); ok {
		for _, inner := range w.Unwrap() {
			all = append(all, All[T](inner)...)
		}
	} else if found, ok := s.(T); ok {
		all = []T{found}
	}
	return all
}
