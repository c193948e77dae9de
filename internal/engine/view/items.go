package view

import (
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/storage"
)

// CheckValue returns why a value cannot be read.
func (r *Reader) CheckValue(key, value []byte) error {
	if r.Check != nil {
		return r.Check(key, value)
	}
	if !item.IsWhole(key, value) {
		return fmt.Errorf("%w: what is stored under %q", storage.ErrCorrupt, key)
	}
	return nil
}

// Expired reports whether the time of a value is over.
func (r *Reader) Expired(value []byte, now time.Time) bool {
	at := clock.FromMicros(item.Expires(value))
	over := r.Clock.Expired(at, now) || !now.Before(at) && r.Punctual != nil && r.Punctual(value)
	return over && (r.Keep == nil || !r.Keep(r.Clock, value))
}

// Removable reports whether a value has expired and may be removed. A visitor leaves to the service
// the values that expired while no service was running.
func (r *Reader) Removable(value []byte, now time.Time) bool {
	at := clock.FromMicros(item.Expires(value))
	return r.Expired(value, now) && slices.ContainsFunc(r.Clock.Removable(now), func(s clock.Span) bool { return at.After(s.From) && !at.After(s.To) })
}

// Used returns how many bytes of the file are in use, as if the journal were flushed and the runs merged. total is the result of Totals.
func (r *Reader) Used(total format.Tally) int64 {
	used := r.file.Used() - r.unfinished.Load() + total.Bytes - r.Stored().Bytes
	for _, in := range r.Current().Runs {
		used -= in.Bytes()
	}
	return max(0, used)
}

// LeftOpen reports whether the previous service exited without Close.
func (r *Reader) LeftOpen() bool { return r.FoundMachine.Serving() }
