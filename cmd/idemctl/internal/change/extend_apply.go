package change

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// apply carries the plan out. What a record needs is extended before the record, so stopping at any point is safe.
func (c *extendCommand) apply(ctx context.Context, plan *extendPlan) error {
	r, err := c.reader(ctx)
	if err != nil {
		return err
	}
	r.Most = changeWindow
	if err := c.extendCompanions(ctx, r, plan); err != nil || plan.Matched == 0 {
		return err
	}
	shown := app.NewProgress(c.App, "extended", int64(plan.Matched), human.Count)
	defer shown.End()
	r.Only = plan.only
	due := c.entries(ctx, r, idem.Query{OmitValues: true}, func(e *records.Entry) bool {
		previewed := !e.CreatedAt.After(plan.now) || len(c.keys) > 0
		if e.BuiltinKind() == kind.Table {
			previewed = plan.rows[e.Key]
		}
		// One that expires at exactly that time was extended as a companion, and is yet to be counted.
		short := !plan.lasts(&e.Record) || e.ExpiresAt.Equal(plan.until) || plan.marked[e.Key]
		return previewed && short && e.Damage == nil && !c.spares(e) && !mayFinish(&e.Found)
	})
	err = change{
		apply: func(s idem.Store, t resolve.Target) (*int, error) {
			if extended, err := plan.extend(ctx, s, t.Key); !extended {
				return nil, err
			}
			return &plan.Extended, nil
		},
		counted: func(*target, *int) { shown.Step(int64(plan.Extended)) },
	}.run(ctx, c.App, due)
	if err == nil {
		plan.Changed = max(0, plan.Matched-plan.Extended)
	}
	return err
}

// extendCompanions extends the records of the plan's scopes and the unique entries of its rows. They are not counted.
func (c *extendCommand) extendCompanions(ctx context.Context, r *records.Reader, plan *extendPlan) error {
	err := c.changeBatches(ctx, &plan.scopes, func(s idem.Store, own *idem.Record) error {
		_, err := plan.extend(ctx, s, own.Key)
		return err
	})
	if err != nil {
		return err
	}
	extend := change{apply: func(s idem.Store, t resolve.Target) (*int, error) {
		_, err := plan.extend(ctx, s, t.Key)
		return nil, err
	}}
	tables := make(map[string]bool)
	for row := range plan.rows {
		tables[row.Scope] = true
	}
	for scope := range tables {
		entries := r.Entries(ctx, idem.Query{Prefix: scope + ":"}, func(e *records.Entry) bool {
			row, ok := records.RowOf(&e.Record)
			return ok && plan.rows[row]
		})
		if err := extend.run(ctx, c.App, entries); err != nil {
			return err
		}
	}
	return nil
}

// extend keeps the current record of a key until the plan's time. It reports false if the record is gone or in use.
func (p *extendPlan) extend(ctx context.Context, s idem.Store, key idem.Key) (bool, error) {
	rec, err := s.Get(ctx, key)
	if errors.Is(err, idem.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	idle := func(rec idem.Record) bool {
		found := shown.NewJudge(s).Look(ctx, rec, nil)
		return !mayFinish(&found)
	}
	rec, err = idem.Internal.Amend(ctx, s, rec, func(next *idem.Record) bool {
		if !idle(*next) {
			return false
		}
		due := !p.lasts(next)
		next.Retain(p.until)
		return p.raiseMark(next) || due
	})
	return err == nil && rec.Version != 0 && idle(rec), err
}
