package idem

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/platform/proc"
)

// Status is the state that idemctl ls, the admin API and the web UI show for a record. Unlike the
// stored Record.State, it considers expiry, whether an attempt's owner is gone, and whether the
// next call can recover by itself. Its values appear in JSON.
type Status string

// The statuses of a record.
const (
	StatusProcessing  Status = "processing"  // an attempt is running
	StatusCompleted   Status = "completed"   // calls replay the result
	StatusFailed      Status = "failed"      // calls replay the failure
	StatusInterrupted Status = "interrupted" // the outcome is unknown, and an operator must resolve it
	StatusRetryable   Status = "retryable"   // the attempt failed or was interrupted, and the next call recovers
	StatusExpired     Status = "expired"     // the key is new again; only a scan with Query.Expired finds the record
	StatusDamaged     Status = "damaged"     // the record cannot be read
)

// Status returns the status and the record of a key. It returns an error that matches ErrNotFound
// if the key has no record, as after a failure without WithKeepFailure. An unreadable record has
// StatusDamaged, and an error that matches ErrCorrupt or ErrFormat.
func (g *Guard) Status(ctx context.Context, key Key) (Status, Record, error) {
	rec, err := g.store.Get(ctx, key)
	switch {
	case err == nil:
		return StatusOf(ctx, g.store, rec), rec, nil
	case errors.Is(err, ErrCorrupt), errors.Is(err, ErrFormat):
		return StatusDamaged, Record{}, &storeCallError{"read", key, err}
	case errors.Is(err, ErrNotFound):
		err = cmp.Or(g.complete.check(ctx, g.store), err)
	}
	return "", Record{}, &storeCallError{"read", key, err}
}

// StatusOf returns the status of a record that was just read from s, as by Scan. It reads the key
// again if the attempt's owner is gone, because that owner may have finished meanwhile.
func StatusOf(ctx context.Context, s Store, rec Record) Status {
	status, _ := Internal.Status(ctx, s, StoreNow(s), &rec)
	return status
}

// Status is StatusOf at the store's time now. outdated reports that the attempt, which was running
// when rec was read, has ended since.
func (door) Status(ctx context.Context, s Store, now time.Time, rec *Record) (_ Status, outdated bool) {
	switch action := rec.Predict(now, rec.State == Processing && Running(s, *rec), 0); {
	case action == ActionRun:
		return StatusExpired, false
	case !action.unfinished():
		return Status(rec.State.String()), false
	case rec.State == Processing && isOutdated(ctx, s, now, rec, action):
		return StatusProcessing, true
	case action == ActionReject:
		return StatusInterrupted, false
	}
	return StatusRetryable, false
}

// isOutdated reports whether a write since rec was read has changed the verdict on its key. If the
// store cannot be read again, the verdict stands.
func isOutdated(ctx context.Context, s Store, now time.Time, rec *Record, action Action) bool {
	if rec.Version == 0 { // it was not read from a store
		return false
	}
	current, err := s.Get(ctx, rec.Key)
	if errors.Is(err, ErrNotFound) {
		return StoreNow(s).Before(rec.ExpiresAt) // it was released, and has not merely expired
	}
	return err == nil && current.Version != rec.Version && current.Predict(now, Running(s, current), 0) != action
}

// Outcome returns the status under which Counts and idemctl stats count the work of a record that
// has the status s. It is never StatusRetryable: such an attempt has failed or was interrupted. An
// imported response with an error status is completed, but its work has failed. So has a completed
// command whose changed input idemctl run has rejected. A command that had succeeded when its batch
// was killed is completed, unless a restart may have lost its files.
func (s Status) Outcome(rec *Record) Status {
	_, resolved := rec.Settled()
	switch {
	case s == StatusRetryable && rec.Resume && !resolved, s == StatusCompleted && (rec.Error == note.InputChanged || rec.importedFailure() != ""):
		return StatusFailed
	case Internal.AwaitsFlush(rec, s) && ranInThisBoot(rec):
		return StatusCompleted
	case s == StatusRetryable:
		return StatusInterrupted
	}
	return s
}

// AwaitsFlush reports whether a record with the status s is the claim of a command that has
// succeeded, and whose process died before it flushed the command's files. No other record of a
// command has that recovery, so the answer does not need the record's value.
func (door) AwaitsFlush(rec *Record, s Status) bool {
	return s == StatusRetryable && rec.State == Processing && rec.OnInterrupted == RecoveryReconcile && rec.BuiltinKind() == kind.Run
}

func ranInThisBoot(rec *Record) bool {
	id, err := proc.ParseID(proc.OfOwner(rec.Owner))
	return err == nil && id.InThisBoot()
}
