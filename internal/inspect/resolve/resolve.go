// Package resolve records an operator's resolution of interrupted keys, for idemctl, the admin API
// and the web UI.
//
// A Resolution does not name a key, so one applies to any number of them. To preview a selection,
// collect the Target of each record and call Verdict; after confirmation, call ApplyTo or Remove
// for each target. Both skip records that have changed.
package resolve

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/verdict"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Outcome is the outcome of the work. The values are those of the admin API.
type Outcome string

// The outcomes. Released means that nothing happened.
const (
	Completed Outcome = "completed"
	Failed    Outcome = "failed"
	Released  Outcome = "released"
)

// Resolution is what an operator has established about interrupted work.
type Resolution struct {
	Outcome Outcome
	// Value is a function's result as JSON, a command's output or a response's body. It is nil if unknown:
	// see Keeps.
	Value []byte
	// Raw stores Value unchanged, because it already has the form that duplicates read.
	Raw bool
	// Status and Header complete the response of an HTTP key.
	Status int
	Header http.Header
	// Message is the error of a failure.
	Message string
	// Reason is the evidence for the outcome.
	Reason string
	// Retention is counted from now and never shortens that of the key. Zero means the library's
	// default, except that a released key with finished steps then keeps its expiry.
	Retention time.Duration
	// Encode, if set, replaces the encoding of every record. Otherwise Encoders replace it by kind.
	Encode   Encoder
	Encoders map[string]Encoder
	// Warn receives the error if a key was resolved, but the reason for its release could not be stored or
	// its output not renewed. Apply requires it.
	Warn func(key idem.Key, err error)
}

// Choice returns what the resolution does to the remaining steps of an operation.
func (r *Resolution) Choice() shown.Choice {
	if r.Outcome == Released {
		return shown.Progress.IfResumed
	}
	return shown.Progress.IfEnded
}

// Encoder returns the value to store. It receives Resolution.Value if done, and otherwise Resolution.Message.
type Encoder = func(ctx context.Context, rec *idem.Record, done bool, text string) ([]byte, error)

// Verdict returns what Apply would record, or why the resolution does not fit rec. It writes nothing, unless Encode does.
func (r *Resolution) Verdict(ctx context.Context, rec *idem.Record) (idem.Verdict, error) {
	value, err := r.stored(ctx, rec)
	switch {
	case err != nil:
		return idem.Verdict{}, err
	case r.Outcome == Released:
		return idem.NotDone(), nil
	case r.Outcome == Failed:
		return idem.FailedWith(value, errors.New(r.Message)), nil
	case value == nil:
		return idem.DoneNotKept(), nil
	}
	return idem.Done(value), nil
}

// Apply resolves rec, and fails with idem.ErrConflict or idem.ErrNotFound if the store no longer holds that version. The
// result and the other errors are those of Verdict and idem.Guard.Settle.
func (r *Resolution) Apply(ctx context.Context, s idem.Store, rec *idem.Record) (idem.Record, error) {
	verdict, err := r.Verdict(ctx, rec)
	if err != nil {
		return idem.Record{}, err
	}
	resolved, err := r.resolve(ctx, s, rec, verdict)
	if err == nil && HasChunks(rec) {
		_ = Sweep(ctx, oneTurn(s), []idem.Key{rec.Key}) // the verdict stands, and the rest expires
	}
	if err == nil && r.Keeps(rec) {
		if err := renewOutput(ctx, s, &resolved); err != nil {
			r.Warn(rec.Key, err)
		}
	}
	if err == nil && r.Outcome == Released {
		if err := KeepReleaseReason(ctx, s, rec.Key, r.Reason); err != nil {
			r.Warn(rec.Key, err)
		}
	}
	return resolved, err
}

func (r *Resolution) resolve(ctx context.Context, s idem.Store, rec *idem.Record, verdict idem.Verdict) (idem.Record, error) {
	g, err := idem.New(pinned{s, rec}, idem.WithSecret([]byte(rand.Text()))) // it compares no input
	if err != nil {
		return idem.Record{}, err
	}
	var opts []idem.CallOption
	if r.Retention != 0 {
		opts = append(opts, idem.WithPolicy(idem.Policy{Retention: r.Retention, Lease: idem.MinLease}))
	}
	resolved, err := g.Settle(ctx, rec.Key, verdict, r.Reason, opts...)
	if resolved.ExpiresAt.Equal(rec.ExpiresAt) {
		resolved.GraceUntil = rec.GraceUntil // it still applies, but only a read reports it
	}
	return resolved, err
}

// Target is a record in the version that an operator saw.
type Target struct {
	Key     idem.Key
	Version uint64
}

// Load returns the record. It fails with idem.ErrConflict if the record has changed or its attempt is running.
func (t Target) Load(ctx context.Context, s idem.Store) (idem.Record, error) {
	rec, err := s.Get(ctx, t.Key)
	if err == nil && (rec.Version != t.Version || idem.Running(s, rec)) {
		return idem.Record{}, idem.ErrConflict
	}
	return rec, err
}

// ApplyTo resolves a previewed record. It reports false, without an error, if the record has changed or is gone.
func (r *Resolution) ApplyTo(ctx context.Context, s idem.Store, t Target) (bool, error) {
	rec, err := t.Load(ctx, s)
	if err == nil {
		_, err = r.Apply(ctx, s, &rec)
	}
	return applied(err)
}

// Remove deletes a previewed record, and reports what ApplyTo does. Deleting an interrupted command releases its key, so that
// fails with idem.ErrNotInterrupted while one of its processes is running.
func Remove(ctx context.Context, s idem.Store, t Target) (bool, error) {
	rec, err := t.Load(ctx, s)
	if err != nil {
		return applied(err)
	}
	if err := CheckSurvivors(ctx, &rec); err != nil {
		return false, fmt.Errorf("remove %q: %w: %w", t.Key.String(), idem.ErrNotInterrupted, err)
	}
	err = s.Delete(ctx, t.Key, t.Version)
	if err == nil && HasChunks(&rec) {
		_ = Sweep(ctx, oneTurn(s), []idem.Key{rec.Key}) // the record is gone, and the rest expires
	}
	return applied(err)
}

// CheckSurvivors applies verdict.CheckSurvivors to a record that is about to be deleted without a guard.
func CheckSurvivors(ctx context.Context, rec *idem.Record) error {
	return verdict.CheckSurvivors(ctx, forSurvivors(rec))
}

// StillRunning returns the clause that names the processes left of an interrupted command, or "".
func StillRunning(rec *idem.Record) string {
	left := verdict.FindSurvivors(forSurvivors(rec))
	if left == nil {
		return ""
	}
	return fmt.Sprintf("; the command is still running as %s, and cannot run again until that has ended", left)
}

func forSurvivors(rec *idem.Record) verdict.Record {
	_, settled := rec.Settled()
	return verdict.Record{
		BuiltinKind: rec.BuiltinKind(), Owner: rec.Owner, Key: rec.Key.String(),
		Finished: rec.State.Finished(), Settled: settled, Resume: rec.Resume,
	}
}

// Changed reports whether err means that the store no longer holds a target.
func Changed(err error) bool {
	return errors.Is(err, idem.ErrConflict) || errors.Is(err, idem.ErrNotFound)
}

func applied(err error) (bool, error) {
	if Changed(err) {
		return false, nil
	}
	return err == nil, err
}

// pinned shows a guard the record that the operator saw, so that a verdict cannot apply to a later attempt.
type pinned struct {
	idem.Store
	rec *idem.Record
}

func (p pinned) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	if key == p.rec.Key {
		return *p.rec, nil
	}
	return p.Store.Get(ctx, key)
}

func (p pinned) Now() time.Time { return idem.StoreNow(p.Store) }

func (p pinned) LeaseRuns(rec idem.Record) bool { return idem.Running(p.Store, rec) }
