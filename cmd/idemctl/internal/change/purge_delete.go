package change

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// selected yields those of the records that the purge is about which keep takes, see selection.entries. Ages count at the time of
// the preview: what has become old enough since then was not shown.
func (c *purgeCommand) selected(ctx context.Context, r *records.Reader, plan *purgePlan, keep func(*records.Entry) bool) records.EntrySeq {
	r.Only = plan.only
	return c.entries(ctx, r, idem.Query{Expired: c.expired, OmitValues: !records.NamesUnique(&c.filter)}, func(e *records.Entry) bool {
		return (!c.expired || e.State == admin.StateExpired || e.InGrace()) && keep(e)
	})
}

// delete carries the plan out. It counts what it did, whatever ends it.
func (c *purgeCommand) delete(ctx context.Context, plan *purgePlan) error {
	shown := app.NewProgress(c.App, "deleted", int64(plan.Matched), render.Count)
	defer shown.End()
	if c.expired {
		if err := c.expire(ctx, plan, func() { shown.Step(int64(plan.Deleted)) }); err != nil {
			return err
		}
		return c.deleteScopeRecords(ctx, plan)
	}
	r, err := c.reader(ctx)
	if err != nil {
		return err
	}
	r.Most = changeWindow
	chosen := c.selected(ctx, r, plan, func(e *records.Entry) bool { return c.choose(e, plan) })
	if err := c.changeAll(ctx, chosen, func(s app.Store, e *records.Entry) (*int, error) {
		err := s.Delete(ctx, e.Key, e.Version)
		switch {
		case err == nil:
			if c.interrupted(e) {
				plan.deletedInterrupted.Add(1)
			}
			return &plan.Deleted, nil
		case errors.Is(err, idem.ErrConflict):
			return &plan.Changed, nil
		case errors.Is(err, idem.ErrNotFound): // it has expired since it was read
			return nil, nil
		}
		return nil, err
	}, func() { shown.Step(int64(plan.Deleted)) }); err != nil {
		return err
	}
	return c.deleteScopeRecords(ctx, plan)
}

// previewed reports whether a record is to be deleted and is still what the preview showed.
func (c *purgeCommand) previewed(e *records.Entry, plan *purgePlan) bool {
	return e.Damage == nil && !c.spares(e) && e.Version <= plan.version && c.deletes(e) && !plan.running[e.Key]
}

// choose is previewed for the deletion, which also requires that a backup holds the record. It counts those that have changed.
func (c *purgeCommand) choose(e *records.Entry, plan *purgePlan) bool {
	switch {
	case c.previewed(e, plan):
		if plan.mayLose(&e.Record) {
			return true
		}
		plan.Changed++
	case e.Damage != nil || c.spares(e): // counted at the preview, or gone since
	case e.Version > plan.version && !e.CreatedAt.After(plan.now): // else it was made since then and never shown
		plan.Changed++
	}
	return false
}

// deleteScopeRecords deletes the records of scopes that have lost their last item.
func (c *purgeCommand) deleteScopeRecords(ctx context.Context, plan *purgePlan) error {
	return c.changeSome(ctx, plan.scopes.met, func(s app.Store, own *records.Entry) (*int, error) {
		if !plan.mayLose(&own.Record) {
			return nil, nil
		}
		return nil, deleteIfUnused(ctx, s, own)
	}, func() {})
}

// sweep removes the chunks of deleted records: see records.SweepChunks. If it stops, another purge would match nothing and leave them.
func (c *purgeCommand) sweep(ctx context.Context, owners []idem.Key, deleted int) error {
	err := records.SweepChunks(ctx, c.App, owners)
	if err == nil {
		return nil
	}
	done := "deleted " + app.Plural(deleted, "record") + ", but large results may remain until they expire"
	if by := app.Interrupted(ctx); by != nil {
		return app.Fail(by.Code(), c.Hint("compact"), "%s: %w", done, by)
	}
	return fmt.Errorf("%s or idemctl compact removes them: %w", done, err)
}
