package idem

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/convention/worklist"
)

// Counts are the unexpired keys of a scope by Status.Outcome, as idemctl stats --scope shows them.
// Table rows, tokens and other data do not count. Failed includes the items that the last call of a
// batch rejected for a changed input, or held back without a record, as for an invalid id.
// A duplicate in the last list of package batch counts like its key, as in the batch's summary.
type Counts struct {
	Done, Failed, Interrupted, Running int64
	// Retryable counts those of Failed and Interrupted that the next call recovers by itself,
	// unless their period has ended.
	Retryable int64
	// Listed is the length of the last list that package batch or idemctl each was given for the
	// scope, and NotStarted counts its other items without a record. Both are 0 if there is no list.
	// If it was not read to its end, as for a long sequence while its batch runs, Listed is -1 and
	// NotStarted is a lower bound. Otherwise NotStarted can be an estimate, as after a kill.
	Listed, NotStarted int64
	// ListError is the stored text of the error that ended the last list, or "".
	ListError string
}

// Counts reads every record of a scope, and counts its keys. A plain failure leaves a record only
// under WithKeepFailure. If some records are unreadable, Counts returns the counts of the others
// together with the error of the first.
func (g *Guard) Counts(ctx context.Context, scope string) (Counts, error) {
	if err := (Key{Scope: scope, ID: "any"}).Validate(); err != nil {
		return Counts{}, err
	}
	if err := g.complete.check(ctx, g.store); err != nil {
		return Counts{}, err
	}
	var keys worklist.Keys
	var damage error
	now := StoreNow(g.store)
	watched := Internal.ReadList(ctx, g.store, scope).Watch(now)
	for rec, err := range g.store.Scan(ctx, Query{Prefix: scope + "/", OmitValues: true}) {
		switch {
		case err == nil:
			status, _ := Internal.Status(ctx, g.store, now, &rec)
			Internal.Count(&keys, watched, &rec, status)
		case rec.Key == Key{}:
			return Counts{}, err
		default:
			Internal.Count(&keys, watched, &rec, StatusDamaged)
			damage = cmp.Or(damage, err)
		}
	}
	list := Internal.ReadList(ctx, g.store, scope).Current(&keys, watched)
	counts := Counts{Done: keys.Done, Failed: keys.Failed, Interrupted: keys.Interrupted, Running: keys.Running, Retryable: keys.Retryable}
	if list != nil {
		counts.Listed, counts.NotStarted, counts.ListError = -1, list.Remaining(), list.Error
		if list.Items != nil {
			counts.Listed = *list.Items
		}
	}
	return counts, damage
}

// Count adds a record to c and to watched, and reports whether it is an unexpired key. If the
// last call found the item changed, Count gives rec the error that idemctl run would have stored.
func (door) Count(c *worklist.Keys, watched *worklist.Watch, rec *Record, status Status) bool {
	if status != StatusExpired && watched.Meet(rec.Key.ID, status == StatusCompleted) {
		rec.Error = note.InputChanged
	}
	if e := kind.Of(rec.BuiltinKind()); e.Role != kind.Key || e.Unlisted || status == StatusExpired || status == StatusDamaged {
		return false
	}
	var one worklist.Keys
	switch status.Outcome(rec) {
	case StatusCompleted:
		if !note.IsRespelled(rec.Note) { // otherwise its copy counts
			one.Done++
		}
	case StatusProcessing:
		one.Running++
	case StatusFailed:
		one.Failed++
	default:
		one.Interrupted++
	}
	if status == StatusRetryable && !Internal.AwaitsFlush(rec, status) {
		one.Retryable++
	}
	c.Add(one)
	watched.MeetRepeats(rec.Key.ID, one)
	return true
}

// CheckComplete returns ErrElsewhere if some records of the guard's store have moved.
func (door) CheckComplete(ctx context.Context, g *Guard) error { return g.complete.check(ctx, g.store) }

// StoredFailure returns the error with which a call replays a permanent failure.
func (door) StoredFailure(g *Guard, rec Record) error { return g.storedFailure(&rec, ActionFail) }

// StoredError returns the text that a record keeps of an error.
func (door) StoredError(err error) string { return storedError(err) }

// ReadList returns the stored list of a scope, or nil if it has no readable one.
func (door) ReadList(ctx context.Context, s Store, scope string) *worklist.Stored {
	rec, err := s.Get(ctx, Key{Scope: kind.EachCommand, ID: scope})
	if err != nil {
		return nil
	}
	return Internal.ListOf(&rec)
}

// ListOf returns the list in an each.command record, or nil.
func (door) ListOf(rec *Record) *worklist.Stored {
	var list worklist.Stored
	if rec.BuiltinKind() != kind.EachCommand || json.Unmarshal(rec.Value, &list) != nil {
		return nil
	}
	return &list
}
