package maintain

import (
	"context"
	"errors"
	"iter"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runlog"
)

const (
	// purgeWindow is how many records are read before they are deleted.
	purgeWindow = 8 * writesAtOnce
	expireBatch = 1024
	// expireBytes is the least of a file that one such batch merges in search of expired records.
	expireBytes = 4 << 20
)

// selected yields those of the records that the purge is about which keep takes, see records.Reader.Entries. A key without a
// record counts as one that is damaged by idem.ErrNotFound. Ages count at the time of the preview: what has become old enough
// since then was not shown.
func (c *purgeCommand) selected(ctx context.Context, r *records.Reader, plan *purgePlan, keep func(*records.Entry) bool) iter.Seq2[records.Entry, error] {
	if len(c.keys) > 0 {
		return c.byKey(ctx, r, keep)
	}
	r.Only = plan.only
	return r.Entries(ctx, idem.Query{Expired: c.expired, OmitValues: true}, func(e *records.Entry) bool {
		return (!c.expired || e.State == admin.StateExpired || e.InGrace()) && keep(e)
	})
}

func (c *purgeCommand) byKey(ctx context.Context, r *records.Reader, keep func(*records.Entry) bool) iter.Seq2[records.Entry, error] {
	return func(yield func(records.Entry, error) bool) {
		var found []records.Entry
		done := 0 // a second call continues after these keys
		err := r.With(ctx, func(s app.Store) error {
			judge := records.NewJudge(s)
			for _, key := range c.keys[done:] {
				rec, err := s.Get(ctx, key)
				if err != nil && !errors.Is(err, idem.ErrNotFound) {
					return err
				}
				rec.Key = key
				if e := (records.Entry{Found: judge.Look(ctx, rec, err)}); keep(&e) {
					found = append(found, e)
				}
				done++
			}
			return nil
		})
		if err != nil {
			yield(records.Entry{}, err)
			return
		}
		for _, e := range found {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// delete carries the plan out. It counts what it did, whatever ends it.
func (c *purgeCommand) delete(ctx context.Context, plan *purgePlan) error {
	shown := app.NewProgress(c.App, "deleted", int64(plan.Matched), render.Count)
	defer shown.End()
	if c.expired {
		spare := plan.size / expireBytes // batches that may find nothing
		if err := c.Turns(ctx, func(s app.Store) (bool, error) {
			n, err := s.Expire(ctx, expireBatch)
			plan.Deleted = min(plan.Deleted+n, plan.Matched) // parts expire too, and were not counted
			shown.Step(int64(plan.Deleted))
			if n == 0 {
				spare--
			}
			return n > 0 || spare >= 0 && plan.Deleted < plan.Matched, err
		}); err != nil {
			return err
		}
		return c.deleteParts(ctx)
	}
	r, err := records.NewLockedReader(ctx, c.App)
	if err != nil {
		return err
	}
	r.Most = purgeWindow
	var window []records.Entry
	for e, err := range c.selected(ctx, r, plan, func(e *records.Entry) bool { return c.choose(e, plan) }) {
		if err != nil {
			return err
		}
		if window = append(window, e); len(window) == purgeWindow {
			if err := c.deleteWindow(ctx, window, plan, shown); err != nil {
				return err
			}
			window = window[:0]
		}
	}
	if err := c.deleteWindow(ctx, window, plan, shown); err != nil {
		return err
	}
	return c.deleteParts(ctx)
}

// choose reports whether a record is to be deleted that is still what the preview showed.
func (c *purgeCommand) choose(e *records.Entry, plan *purgePlan) bool {
	if e.Damage != nil || c.spares(e) { // counted at the preview, or gone since
		return false
	}
	if e.Version <= plan.version {
		return c.deletes(e) && !plan.running[e.Key]
	}
	if !e.CreatedAt.After(plan.now) {
		plan.Changed++ // else it was made since then and never shown
	}
	return false
}

// deleteWindow deletes the records in the versions seen.
func (c *purgeCommand) deleteWindow(ctx context.Context, window []records.Entry, plan *purgePlan, shown *app.Progress) error {
	if len(window) == 0 {
		return nil
	}
	return c.Turns(ctx, func(s app.Store) (more bool, err error) {
		some := window[:min(len(window), writesAtOnce)]
		window = window[len(some):]
		counts, err := atOnce(ctx, some, func(e records.Entry) (*int, error) {
			err := s.Delete(ctx, e.Key, e.Version)
			switch {
			case err == nil:
				return &plan.Deleted, nil
			case errors.Is(err, idem.ErrConflict):
				return &plan.Changed, nil
			case errors.Is(err, idem.ErrNotFound): // it has expired since it was read
				return nil, nil
			}
			return nil, err
		})
		for _, count := range counts {
			if count != nil {
				*count++
			}
		}
		shown.Step(int64(plan.Deleted))
		return len(window) > 0, err
	})
}

// deleteParts removes what was deleted had in records of its own. Each turn looks from the
// beginning, so the next one is longer: one has to come to the end.
func (c *purgeCommand) deleteParts(ctx context.Context) error {
	turn := app.HoldTime
	return c.Turns(ctx, func(s app.Store) (more bool, err error) {
		within, cancel := context.WithTimeout(ctx, turn)
		defer cancel()
		turn += turn / 4
		err = runlog.SweepParts(within, s)
		if within.Err() != nil && errors.Is(err, context.DeadlineExceeded) {
			return true, nil
		}
		return false, err
	})
}
