package change

import (
	"context"
	"maps"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/private"
)

// previewed counts the selected records, and yields those that would be extended.
//
// The mark of an expiry that run has set is in the record's value. So that no other values are read,
// a second pass covers only the scopes in which a command's record seemed to last long enough.
func (c *extendCommand) previewed(ctx context.Context, r *records.Reader, plan *extendPlan) records.EntrySeq {
	return func(yield func(records.Entry, error) bool) {
		for e, err := range c.entries(ctx, r, idem.Query{OmitValues: true}, func(e *records.Entry) bool { return c.count(plan, e) }) {
			if !yield(e, err) || err != nil {
				return
			}
		}
		again := *r
		for _, scope := range slices.Sorted(maps.Keys(plan.commandScopes)) {
			keep := func(e *records.Entry) bool { return e.Key.Scope == scope && plan.countMarked(e) }
			for e, err := range c.entries(ctx, &again, idem.Query{Prefix: scope + "/"}, keep) {
				if !yield(e, err) || err != nil {
					return
				}
			}
		}
	}
}

// countMarked adds a record that was counted as sufficient to the plan if run could shorten it, and
// reports whether it did.
func (p *extendPlan) countMarked(e *records.Entry) bool {
	if e.Damage != nil || mayFinish(&e.Found) || !p.lasts(&e.Record) || !p.mayBeShortened(&e.Record) {
		return false
	}
	p.Sufficient = max(0, p.Sufficient-1)
	p.add(&e.Record)
	p.marked[e.Key] = true
	return true
}

// mayBeShortened reports whether run could let a record that lasts expire before the plan's time.
func (p *extendPlan) mayBeShortened(rec *idem.Record) bool {
	expires := rec.OrdinaryExpiry()
	return rec.Kind == kind.Run && !expires.Before(p.until) &&
		expiry.Earliest(rec.Value, private.RetainedFrom(rec), expires).Before(p.until)
}

// raiseMark keeps run from shortening rec below the plan's time, and reports whether that changed it.
func (p *extendPlan) raiseMark(rec *idem.Record) bool {
	if !p.mayBeShortened(rec) {
		return false
	}
	from := private.RetainedFrom(rec)
	kept := rec.OrdinaryExpiry().Sub(from)
	rec.Value = expiry.SetOwn(rec.Value, expiry.Own{Kept: kept, Least: p.until.Sub(from)})
	return true
}
