package each

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/private"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/schedule"
)

// marker changes the record of one item for --mark-done or --mark-pending. It claims no key, so a
// kill interrupts nothing. It is safe for concurrent use.
type marker struct {
	ctx       context.Context
	flags     *eachFlags
	secret    []byte
	predictor predictor
	model     idem.Record // what all marks of the call have in common
}

// markResult is what a marker has done about an item.
type markResult struct {
	status   schedule.Status
	expires  time.Time // of a completed record
	reason   string    // of a failure
	accepted []string  // the changed parts that --on-change accept has stored

	absent      bool         // the item had no record
	staleOutput bool         // the replaced record may have had chunks
	respelled   bool         // a copy of it stands for another spelling of the row
	unmarkable  *idem.Record // a running or interrupted attempt
	corrupt     error
}

// newMarker takes a nil store in a dry run before the store exists.
func newMarker(ctx context.Context, f *eachFlags, store *app.Handle, p predictor) (*marker, error) {
	m := &marker{ctx: ctx, flags: f, predictor: p, model: idem.Record{Kind: runlog.Kind, Attempt: 1, OnInterrupted: idem.RecoveryFailClosed}}
	if store != nil {
		m.secret = store.Secret()
		m.model.Owner = fmt.Sprintf("%s#%016x", store.Owner(), rand.Uint64()) // like that of a run, which has no grace period
	}
	var err error
	if f.markDone {
		m.model.State, m.model.Note = idem.Completed, note.MarkedDone
		m.model.Value, err = json.Marshal(result.Command{StartedAt: time.Now()})
		return m, err
	}
	// Unlike a deleted record, a retryable failure stays visible and passes on its retention.
	m.model.State, m.model.Resume = idem.Interrupted, true
	m.model.Error, m.model.Note = note.MarkedPending, note.MarkedPending
	m.model.Fingerprint, err = idem.NewFingerprint(m.secret, job.ArgvInput(nil)) // identifies the record of a command
	return m, err
}

// apply marks an item. If another process writes the record meanwhile, it judges the new one.
func (m *marker) apply(s idem.Store, it *markedItem) (markResult, error) {
	key := idem.Key{Scope: m.flags.Scope, ID: it.id}
	for {
		rec, err := s.Get(m.ctx, key)
		switch {
		case errors.Is(err, idem.ErrNotFound):
			rec = idem.Record{Key: key}
		case errors.Is(err, idem.ErrCorrupt):
			return markResult{status: schedule.Failed, corrupt: err}, nil
		case err != nil:
			return markResult{}, err
		case !job.AnswersCommands(&rec):
			return markResult{}, notACommand(key)
		}
		res, err := m.change(s, it, &rec)
		if !errors.Is(err, idem.ErrConflict) && !errors.Is(err, idem.ErrNotFound) {
			res.absent, res.respelled = rec.Version == 0, note.IsRespelled(rec.Note)
			return res, err
		}
		if err := context.Cause(m.ctx); err != nil {
			return markResult{}, err
		}
	}
}

// change is apply for the given record, whose version is 0 if the item has none.
func (m *marker) change(s idem.Store, it *markedItem, rec *idem.Record) (markResult, error) {
	finished := rec.Version != 0 && job.Finished(rec)
	if due := rec.Carried(); m.flags.markPending && private.MakeDue(&due) {
		return m.endWait(s, due)
	}
	switch {
	case rec.Version != 0 && !finished && !rec.Resume:
		unmarkable := *rec
		return markResult{status: schedule.Interrupted, unmarkable: &unmarkable}, nil
	case m.flags.markPending && !finished: // the next call runs it anyway
		return markResult{status: schedule.Skipped}, nil
	case m.flags.markPending:
		return m.replace(s, rec, m.model, 0)
	case it.unreadable != nil:
		return markResult{status: schedule.Failed, reason: it.unreadable.Error()}, nil
	}
	return m.markDone(s, it, rec, finished && !job.Failed(rec))
}

// markDone is change for --mark-done, an item whose content is known, and no unresolved attempt.
func (m *marker) markDone(s idem.Store, it *markedItem, rec *idem.Record, completed bool) (_ markResult, err error) {
	action, changes := rerunContent, []string(nil) // the mark stands for that run
	if completed {
		action, changes, err = m.predictor.onContent(m.ctx, it.content, rec)
	}
	switch {
	case err != nil:
		return markResult{}, err
	case action == rejectContent:
		return markResult{status: schedule.Failed, reason: m.flags.describeChange(rec, changes) + ": pass --on-change accept to keep it done"}, nil
	case action == keepContent:
		return m.keep(s, rec, nil)
	}
	fp, err := idem.NewFingerprint(m.secret, it.content.parts)
	if err != nil {
		return markResult{}, err
	}
	if action == adoptContent {
		res, err := m.keep(s, rec, &fp)
		res.accepted = changes
		return res, err
	}
	if it.content.vanished != nil {
		return markResult{status: schedule.Failed, reason: it.content.vanished.Error()}, nil
	}
	done := m.model
	done.Fingerprint = fp
	return m.replace(s, rec, done, expiry.Lifetime(m.flags.Retention, m.flags.Sliding))
}

// endWait stores a record whose wait under --backoff has been removed.
func (m *marker) endWait(s idem.Store, due idem.Record) (_ markResult, err error) {
	if !m.flags.dryRun {
		due.GraceUntil = time.Time{}
		_, err = s.Swap(m.ctx, due.Version, due)
	}
	return markResult{status: schedule.Marked}, err
}

// replace writes next in place of old. It lasts for the given time, or as long as old would have.
func (m *marker) replace(s idem.Store, old *idem.Record, next idem.Record, lifetime time.Duration) (res markResult, err error) {
	now := idem.StoreNow(s)
	next.Key, next.CreatedAt, next.StartedAt, next.UpdatedAt = old.Key, now, now, now
	if old.State != idem.Completed && old.Kind == next.Kind { // as a run does
		next.Failures = old.Failures
		private.MakeDue(&next)
	}
	next.ExpiresAt = old.Carried().ExpiresAt
	if until := now.Add(lifetime); until.After(next.ExpiresAt) {
		next.ExpiresAt = until
	}
	switch {
	case m.flags.dryRun:
		return markResult{status: schedule.Marked}, nil
	case old.Version == 0:
		_, err = s.Create(m.ctx, next)
	default:
		_, err = s.Swap(m.ctx, old.Version, next)
	}
	res.status = schedule.Marked
	_, res.staleOutput = kind.PartsOf(old.Kind, old.Value)
	if m.flags.markDone {
		res.expires = next.ExpiresAt
	}
	return res, err
}

// keep gives a completed record the retention that a real call would, and fp unless that is nil.
func (m *marker) keep(s idem.Store, rec *idem.Record, fp *idem.Fingerprint) (markResult, error) {
	if m.flags.dryRun {
		return markResult{status: schedule.Skipped, expires: rec.ExpiresAt}, nil
	}
	overtaken := false
	kept, err := m.flags.Amend(m.ctx, s, *rec, func(next *idem.Record) bool {
		overtaken = next.Version != rec.Version
		due := m.flags.Extend(next)
		if m.flags.Sliding {
			next.ExpiresAt, due = expiry.Renewal(next.ExpiresAt, idem.StoreNow(s), m.flags.Retention)
		}
		if fp != nil {
			m.flags.Adopt(next, *fp)
		}
		return !overtaken && (due || fp != nil)
	})
	if err == nil && (overtaken || kept.Version == 0 || !job.Finished(&kept)) {
		err = idem.ErrConflict
	}
	return markResult{status: schedule.Skipped, expires: kept.ExpiresAt}, err
}
