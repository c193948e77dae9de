package change

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

const discardPrompt = "The outcome in a corrupt record is unknown; its key runs again if it is retried.\n" +
	"A key that begins with idem.lost/ stands for all lost keys without a surviving record. Delete?"

// discard deletes records that cannot be read, which is the only way out for
// their keys. It takes no conditions: what they would look at is damaged.
func (c *purgeCommand) discard(ctx context.Context, pr app.Printer) error {
	if !c.yes && !c.dryRun {
		agreed, err := render.Confirm(ctx, c.In, c.Err, discardPrompt)
		if err := app.Agreement(ctx, agreed, err, "nothing was deleted"); err != nil {
			return err
		}
	}
	result := damagedResult{DryRun: c.dryRun, Deleted: []string{}, Readable: []string{}, Missing: []string{}}
	var info idem.BoltInfo
	if err := c.Use(ctx, c.access(), func(s app.Store) error {
		info, _ = s.Info(ctx) // only to recognize the key of a loss
		for _, key := range c.keys {
			if err := result.discard(ctx, s, key); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		return err
	}
	if len(result.Deleted) > 0 && !c.dryRun {
		owners := c.keys
		if slices.Contains(result.Deleted, info.Loss) {
			owners = nil // the lost keys are unknown
		}
		if err := resolve.Sweep(ctx, c.Turns, owners); err != nil {
			return c.stoppedLate(ctx, err, len(result.Deleted))
		}
	}
	if pr.IsJSON() {
		return errors.Join(pr.WriteJSON(c.Out, result), result.err(c.App))
	}
	for _, key := range result.Deleted {
		switch {
		case pr.Format == render.FormatName:
			fmt.Fprintln(c.Out, render.Printable(key))
		case c.dryRun && key == info.Loss:
			c.Note("%s: would be deleted, so lost keys without a surviving record would run again if they are retried", render.Escape(key))
		case c.dryRun:
			c.Note("%s: would be deleted", render.Escape(key))
		case key == info.Loss:
			c.Note("The loss is accepted: keys without a surviving record run again if they are retried.")
		default:
			c.Note("%s: deleted, its record was damaged", render.Escape(key))
		}
	}
	return result.err(c.App)
}

type damagedResult struct {
	DryRun   bool     `json:"dry_run"`
	Deleted  []string `json:"deleted"` // or would be
	Readable []string `json:"readable"`
	Missing  []string `json:"missing"`
}

func (r *damagedResult) discard(ctx context.Context, s app.Store, key idem.Key) error {
	_, err := s.Get(ctx, key)
	if damaged := errors.Is(err, idem.ErrCorrupt) || errors.Is(err, idem.ErrFormat); damaged && !r.DryRun {
		err = s.Discard(ctx, key)
	} else if damaged {
		err = nil
	} else if err == nil {
		err = idem.ErrConflict
	}
	switch {
	case err == nil:
		r.Deleted = append(r.Deleted, key.String())
	case errors.Is(err, idem.ErrConflict):
		r.Readable = append(r.Readable, key.String())
	case errors.Is(err, idem.ErrNotFound):
		r.Missing = append(r.Missing, key.String())
	default:
		return err
	}
	return nil
}

func (r *damagedResult) err(a *app.App) error {
	switch {
	case len(r.Readable) > 0:
		return app.Fail(app.ExitPartial, a.Hint("check"), "%s can be read and was skipped: it is not damaged", render.Escape(r.Readable[0]))
	case len(r.Missing) > 0:
		return app.Fail(app.ExitNotFound, "", "no record for %q", r.Missing[0])
	}
	return nil
}
