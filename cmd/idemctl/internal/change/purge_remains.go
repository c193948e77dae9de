package change

import (
	"context"
	"errors"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// visitKeys visits the records whose keys the purge could select, whatever they hold. The store may
// be held during a visit, so visit must not print.
func (c *purgeCommand) visitKeys(ctx context.Context, visit func(*records.Entry)) error {
	r, err := c.reader(ctx)
	if err != nil {
		return err
	}
	byKey := selector.Selector{Scope: c.filter.Scope, Prefix: c.filter.Prefix, Match: c.filter.Match, ID: c.filter.ID}
	r.Select(&records.Filter{Selector: byKey})
	r.Unsized = true
	return c.survey(app.Printer{}, c.entries(ctx, r, idem.Query{OmitValues: true}, func(e *records.Entry) bool {
		visit(e)
		return false
	}))
}

// countRemaining counts as changed the matched keys that were passed over and still have a record.
// A key that has run again looks like a new one, or no longer meets the conditions.
func (c *purgeCommand) countRemaining(ctx context.Context, plan *purgePlan) error {
	if plan.pending.Empty() {
		return nil
	}
	return c.visitKeys(ctx, func(e *records.Entry) {
		gone := errors.Is(e.Damage, idem.ErrNotFound) || e.State == admin.StateExpired
		if !gone && plan.pending.Has(e.Key.String()) {
			plan.addChanged(e.Key)
		}
	})
}

// warnOfUnsearched reports what the conditions cannot select: records that cannot be read, and the
// text of an erasure in the names of inputs.
func (c *purgeCommand) warnOfUnsearched(ctx context.Context, plan *purgePlan, info *idem.BoltInfo) error {
	erasesText := c.keepKeys && (c.filter.Contains != "" || c.filter.Error != "")
	if plan.byKey || c.expired || !erasesText && info.Loss == "" {
		return nil
	}
	var named []string
	var unreadable, unnamed int
	err := c.visitKeys(ctx, func(e *records.Entry) {
		switch {
		case e.Damage != nil:
			unreadable++
		case !erasesText || !slices.ContainsFunc(e.Fingerprint.Names(), c.hasText):
		case len(named) < namedUnerased:
			named = append(named, e.Key.String())
		default:
			unnamed++
		}
	})
	if err != nil {
		return err
	}
	if unreadable > plan.Damaged { // the preview reports the others
		c.Warn("lost or damaged records cannot be searched: see %s, and run this command again after the repair", c.CheckHint())
	}
	for _, key := range named {
		c.Warn("the text remains in the name of an input of %s: purge that key without --keep-keys once it can no longer be retried",
			render.Escape(key))
	}
	if unnamed > 0 {
		c.Warn("the text also remains in the name of an input of %s", human.Plural(unnamed, "other key"))
	}
	return nil
}
