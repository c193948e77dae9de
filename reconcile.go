package idem

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem/internal/convention/note"
)

// reconcile asks the call's ReconcileFunc for the outcome of an interrupted attempt. The key is
// free if nothing was done. Otherwise reconcile stores the outcome and returns the current record.
func (g *Guard) reconcile(ctx context.Context, c *call, rec *Record) (_ Record, free bool, _ error) {
	c.inherit(rec, g.now())
	v, err := c.policy.OnInterrupted.reconcile(ctx, *rec)
	if err == nil && v.known && v.end == 0 {
		return *rec, true, nil
	}
	if unfit := v.checkValue(rec, c.lossy); err == nil && unfit != nil {
		err = fmt.Errorf("store the reconciled value: %w", unfit)
	}
	if err != nil || !v.known {
		g.leaveToPerson(ctx, c, rec)
		err = g.interrupted(ctx, c, rec, err)
		return *rec, false, err
	}
	resolved := *rec
	v.apply(&resolved, g.now(), c.lifetime(), g.settings.errors)
	resolved.Note = note.Reconciled
	current, err := asConflict(g.store.Swap(ctx, rec.Version, resolved))
	if err != nil && !errors.Is(err, ErrConflict) {
		return Record{}, false, err
	}
	return current, false, nil
}

// leaveToPerson notes in the record, best effort, that asking has not told what became of its
// attempt: tools would else take it for one that the next call deals with. It writes once,
// and never to the record of another operation.
func (g *Guard) leaveToPerson(ctx context.Context, c *call, rec *Record) {
	if rec.OnInterrupted != RecoveryReconcile || rec.Kind != c.kind {
		return
	}
	next := *rec
	next.OnInterrupted, next.fence = RecoveryFailClosed, rec.Fence()
	if stored, err := g.store.Swap(ctx, rec.Version, next); err == nil {
		*rec = stored
	}
}
