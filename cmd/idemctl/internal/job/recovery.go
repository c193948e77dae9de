package job

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/flush"
	"github.com/idembolt/idem/internal/platform/proc"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// Recovery flushes and completes the successes that were in the Backlog of a killed call. Those
// whose files may be lost, as after a power cut, stay interrupted. It belongs to one goroutine.
type Recovery struct {
	Store  idem.Store
	Scope  string
	DryRun bool // flush, but write nothing

	outcomes map[idem.Key]orphan // of the successes that it has found
}

// orphan is a success whose process has gone.
type orphan struct {
	version uint64      // of its claim
	outcome idem.Record // what replaces the claim; the claim itself if the flush cannot be made
}

// HasGone reports whether a process, as a record names it, is not known to be alive. One that has
// only stalled can still make its own flush.
func HasGone(process string) bool {
	id, err := proc.ParseID(process)
	return err != nil || id.Liveness() != proc.Alive
}

// orphaned returns the result in rec if that is the claim of an orphan.
func (r *Recovery) orphaned(rec *idem.Record) (res result.Command, ok bool) {
	if rec.State != idem.Processing {
		return res, false
	}
	res, ok = result.OfCommand(rec)
	return res, ok && res.AwaitsFlush != nil && !idem.Running(r.Store, *rec) && HasGone(proc.OfOwner(rec.Owner))
}

// Get is that of the store, but first recovers the scope if the key's success awaits that.
func (r *Recovery) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	rec, err := r.Store.Get(ctx, key)
	if _, ok := r.orphaned(&rec); err != nil || !ok {
		return rec, err
	}
	if r.outcomes[key].version != rec.Version {
		if err := r.run(ctx, !announcesFlush(&rec)); err != nil {
			return idem.Record{}, err
		}
	}
	found := r.outcomes[key]
	switch {
	case !r.DryRun || found.version != rec.Version:
		return r.Store.Get(ctx, key)
	case found.outcome.Expired(idem.StoreNow(r.Store)):
		return idem.Record{}, idem.ErrNotFound
	}
	return found.outcome, nil
}

// Replaces reports whether rec was the claim of an orphan, and has now been replaced. After an
// error, the key counts as interrupted until the next call.
func (r *Recovery) Replaces(ctx context.Context, rec *idem.Record) bool {
	if _, ok := r.orphaned(rec); !ok {
		return false
	}
	current, err := r.Get(ctx, rec.Key)
	return errors.Is(err, idem.ErrNotFound) || err == nil && current.Version != rec.Version
}

// announcesFlush reports whether a claim shows without its value that it may hold a success. That
// of an orphan does, until a call that cannot make its flush leaves it to an operator.
func announcesFlush(claim *idem.Record) bool { return claim.OnInterrupted == idem.RecoveryReconcile }

// Run recovers the orphans of the scope, with one flush for each file system. Those that Blockers
// has left to an operator wait until Get meets one of them.
func (r *Recovery) Run(ctx context.Context) error { return r.run(ctx, false) }

// run is Run. With everyClaim, it also finds the orphans that were left to an operator, for which
// it has to read each interrupted item.
func (r *Recovery) run(ctx context.Context, everyClaim bool) error {
	byMount, err := r.findOrphans(ctx, everyClaim)
	if err != nil {
		return fmt.Errorf("find the successes of a killed call: %w", err)
	}
	if r.outcomes == nil {
		r.outcomes = map[idem.Key]orphan{}
	}
	for mount, claims := range byMount {
		found, lost := flush.Later(flush.Mount(mount))
		for i, claim := range claims {
			if found {
				if claims[i], err = concluded(&claim, idem.StoreNow(r.Store), lost); err != nil {
					return err
				}
			}
			r.outcomes[claim.Key] = orphan{claim.Version, claims[i]}
		}
		if found && !r.DryRun {
			// A signal must not drop the outcomes, because the kernel reports a write error only once.
			if err := r.write(context.WithoutCancel(ctx), claims); err != nil {
				return errors.Join(lost, fmt.Errorf("record the successes of a killed call: %w", err))
			}
		}
	}
	return nil
}

func (r *Recovery) findOrphans(ctx context.Context, everyClaim bool) (map[result.Mount][]idem.Record, error) {
	var keys []idem.Key
	for rec, err := range r.Store.Scan(ctx, idem.Query{Prefix: r.Scope + "/", OmitValues: true}) {
		if err != nil && !errors.Is(err, idem.ErrCorrupt) {
			return nil, err
		}
		// The lease is judged after the read, because a service would take another request for it now.
		if err == nil && rec.State == idem.Processing && (everyClaim || announcesFlush(&rec)) && HasGone(proc.OfOwner(rec.Owner)) {
			keys = append(keys, rec.Key)
		}
	}
	byMount := map[result.Mount][]idem.Record{}
	for _, key := range keys {
		rec, err := r.Store.Get(ctx, key)
		if err != nil && !errors.Is(err, idem.ErrNotFound) && !errors.Is(err, idem.ErrCorrupt) {
			return nil, err
		}
		if res, ok := r.orphaned(&rec); ok {
			byMount[*res.AwaitsFlush] = append(byMount[*res.AwaitsFlush], rec)
		}
	}
	return byMount, nil
}

// concluded returns the record that the owner of a claim would have written after its flush, with
// the claim's version. lost is the error of that flush. The retention counts from the end of the
// lease, so a late recovery does not postpone the next run of a recurring item.
func concluded(claim *idem.Record, now time.Time, lost error) (idem.Record, error) {
	res, _ := result.OfCommand(claim) // it is that of an orphan
	res.AwaitsFlush, res.Unflushed = nil, lost != nil
	value, err := json.Marshal(res)
	rec := idem.Record{
		Key: claim.Key, Version: claim.Version, Fingerprint: claim.Fingerprint, Kind: claim.Kind, Label: claim.Label,
		Owner: claim.Owner, Attempt: claim.Attempt, TraceID: claim.TraceID, Failures: claim.Failures,
		CreatedAt: claim.CreatedAt, StartedAt: claim.StartedAt, ArrivedAt: claim.ArrivedAt, UpdatedAt: now,
		State: idem.Completed, Value: value, ExpiresAt: claim.OrdinaryExpiry(), OnInterrupted: idem.RecoveryFailClosed,
	}
	if lost != nil {
		rec.State, rec.Error, rec.ExpiresAt = idem.Interrupted, lostFiles(lost).Error(), claim.ExpiresAt
		rec.SetOrdinaryExpiry(claim.OrdinaryExpiry(), claim.Floor.Retention)
	}
	return rec, err
}

// write stores the outcomes, except where another process was faster.
func (r *Recovery) write(ctx context.Context, outcomes []idem.Record) error {
	_, err := bulk.AtOnce(ctx, outcomes, func(rec idem.Record) (_ struct{}, err error) {
		if rec.Expired(idem.StoreNow(r.Store)) {
			err = r.Store.Delete(ctx, rec.Key, rec.Version)
		} else {
			_, err = r.Store.Swap(ctx, rec.Version, rec)
		}
		if errors.Is(err, idem.ErrConflict) || errors.Is(err, idem.ErrNotFound) {
			err = nil
		}
		return struct{}{}, err
	})
	return err
}
