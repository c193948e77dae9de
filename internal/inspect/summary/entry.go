package summary

import (
	"cmp"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// Entry is what a summary lists of a record. The JSON names are those of admin.Record, which
// nests the failures.
type Entry struct {
	Scope              string    `json:"scope"`
	ID                 string    `json:"id"`
	Label              string    `json:"label,omitempty"`
	State              string    `json:"state"`
	OwnerAlive         *bool     `json:"owner_alive"` // nil unless the record is stored as processing
	Error              string    `json:"error,omitempty"`
	StartedAt          time.Time `json:"started_at,omitzero"`
	UpdatedAt          time.Time `json:"updated_at,omitzero"`
	LeaseUntil         time.Time `json:"lease_until,omitzero"`
	ExpiresAt          time.Time `json:"expires_at"`
	LastReplayAt       time.Time `json:"last_replay_at,omitzero"`
	Size               int       `json:"size_bytes"`
	Replays            uint64    `json:"replays"`
	Mismatches         uint64    `json:"mismatches"`
	DistinctMismatches int       `json:"distinct_mismatches"`
	// Failures and FailingSince are the count and the beginning of the failure history, if any.
	Failures     int       `json:"failure_count,omitempty"`
	FailingSince time.Time `json:"failing_since,omitzero"`
	RetryAt      time.Time `json:"retry_at,omitzero"` // zero unless the key is waiting
}

// began is when the key first failed, or else when its attempt began.
func (e *Entry) began() time.Time { return cmp.Or(e.FailingSince, e.StartedAt) }

// Key returns the record's key.
func (e *Entry) Key() idem.Key { return idem.Key{Scope: e.Scope, ID: e.ID} }

// LeftAtReplay is how much of the retention remained at the last replay.
func (e *Entry) LeftAtReplay() time.Duration { return e.ExpiresAt.Sub(e.LastReplayAt) }

// Retention is how long the result is kept.
func (e *Entry) Retention() time.Duration { return e.ExpiresAt.Sub(e.UpdatedAt) }

// Took is how long the last attempt ran. That is unknown while it runs, after an operator resolved it, and for application data.
func Took(r *idem.Record) (d time.Duration, known bool) {
	_, resolved := r.Settled()
	if r.State == idem.Processing || resolved || r.Imported() || r.StartedAt.IsZero() || r.UpdatedAt.Before(r.StartedAt) || !kind.StandsForWork(r.BuiltinKind()) {
		return 0, false
	}
	return r.UpdatedAt.Sub(r.StartedAt), true
}
