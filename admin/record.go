package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/idembolt/idem/internal/inspect/shown"
)

// Record is a record in JSON. What is absent is null or empty, so that every record has the same members. Times are RFC
// 3339 in UTC.
type Record struct {
	Key                string   `json:"key"`
	Scope              string   `json:"scope"`
	ID                 string   `json:"id"`
	Label              *string  `json:"label"`
	State              string   `json:"state"` // the effective one: a record whose owner is gone is interrupted
	StoredState        *string  `json:"stored_state"`
	Version            uint64   `json:"version"`
	Kind               *string  `json:"kind"`
	Attempt            int      `json:"attempt"`
	Owner              *string  `json:"owner"`
	OwnerAlive         *bool    `json:"owner_alive"`
	TraceID            *string  `json:"trace_id"`
	OnInterrupted      *string  `json:"on_interrupted"` // fail, rerun or reconcile; see idem.Record
	CreatedAt          *string  `json:"created_at"`
	StartedAt          *string  `json:"started_at"`
	UpdatedAt          *string  `json:"updated_at"`
	LeaseUntil         *string  `json:"lease_until"`
	ExpiresAt          *string  `json:"expires_at"`
	Fingerprint        *string  `json:"fingerprint"`
	FingerprintParts   []string `json:"fingerprint_parts"`
	Steps              []string `json:"steps"`
	Resume             bool     `json:"resume"`
	ValueSize          *int     `json:"value_size"` // null also where the value was not asked for
	ValueSHA256        *string  `json:"value_sha256"`
	ValueOmitted       int64    `json:"value_omitted"`
	Error              *string  `json:"error"`
	ErrorNames         []string `json:"error_names"`
	Note               *string  `json:"note"`
	Replays            uint64   `json:"replays"`
	LastReplayAt       *string  `json:"last_replay_at"`
	Mismatches         uint64   `json:"mismatches"`
	DistinctMismatches int      `json:"distinct_mismatches"`
	SizeBytes          int      `json:"size_bytes"`

	// Failures is null unless the record has a failure history.
	Failures *FailureHistory `json:"failures"`
}

// NewRecord returns the JSON form of a record that was found.
func (door) NewRecord(f *shown.Found) Record {
	r := Record{
		Key: f.Key.String(), Scope: f.Key.Scope, ID: f.Key.ID, State: f.State, FingerprintParts: []string{}, Steps: []string{}, ErrorNames: []string{},
	}
	if f.Damage != nil {
		return r
	}
	var texts recordTexts
	r.StoredState = texts.optional(f.Record.State.String())
	r.Version, r.Kind, r.Attempt = f.Version, texts.optional(f.Kind), f.Attempt
	r.Owner, r.OwnerAlive, r.TraceID = texts.optional(f.Owner), f.OwnerAlive, texts.optional(f.TraceID)
	r.Label, r.OnInterrupted = texts.optional(f.Label), texts.optional(f.OnInterrupted.String())
	r.CreatedAt, r.StartedAt, r.UpdatedAt = texts.time(f.CreatedAt), texts.time(f.StartedAt), texts.time(f.UpdatedAt)
	r.LeaseUntil, r.ExpiresAt = texts.time(f.LeaseUntil), texts.time(f.ExpiresAt)
	if !f.Fingerprint.IsZero() {
		r.Fingerprint, r.FingerprintParts = texts.optional(f.Fingerprint.String()), f.Fingerprint.Names()
	}
	for _, s := range f.Steps {
		r.Steps = append(r.Steps, s.Name)
	}
	r.Resume = f.Resume
	if f.Value != nil {
		size, sum := len(f.Value), sha256.Sum256(f.Value)
		r.ValueSize, r.ValueSHA256 = &size, texts.optional(hex.EncodeToString(sum[:]))
	}
	r.ValueOmitted, r.Error, r.Note = f.ValueOmitted, texts.optional(f.Error), texts.optional(f.Note)
	r.ErrorNames = append(r.ErrorNames, f.ErrorNames...)
	r.Failures = newFailureHistory(f.Failures)
	r.Replays, r.LastReplayAt = f.Replays, texts.time(f.LastReplayAt)
	r.Mismatches, r.DistinctMismatches, r.SizeBytes = f.Mismatches, f.DistinctMismatches, f.Size
	return r
}

// recordTexts holds the optional members of one Record, so that they share an allocation.
type recordTexts struct {
	held []string
}

func (r *recordTexts) optional(s string) *string {
	const usual = 12
	if s == "" {
		return nil
	}
	if len(r.held) == cap(r.held) { // earlier members stay where they are
		r.held = make([]string, 0, usual)
	}
	r.held = append(r.held, s)
	return &r.held[len(r.held)-1]
}

func (r *recordTexts) time(t time.Time) *string { return r.optional(timeText(t)) }

// Time is RFC 3339 in UTC with the precision of a record, or null.
func Time(t time.Time) *string { return optional(timeText(t)) }

func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Truncate(time.Microsecond).Format(time.RFC3339Nano)
}

func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
