package repair

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/recovery"
)

// inPlaceSalvage is a call of salvage --in-place.
type inPlaceSalvage struct {
	*app.App
	printer app.Printer
	path    string
}

func salvageInPlace(ctx context.Context, a *app.App) error {
	pr, err := a.NewPrinter("salvage")
	if err != nil {
		return err
	}
	if err := a.FileOnly(); err != nil {
		return err
	}
	path, err := corruptPath(a)
	if err != nil {
		return err
	}
	c := &inPlaceSalvage{App: a, printer: pr, path: path}
	return whenFree(ctx, a, path, func() error { return c.attempt(ctx) })
}

// attempt checks the store, and replaces it if it is corrupt. The check cannot hold the lock of the
// replacement. Instead, the stamp fails the attempt if the store has changed since the check began,
// and the next attempt checks it again.
func (c *inPlaceSalvage) attempt(ctx context.Context) error {
	stamp := backup.Stamp(c.path)
	info, err := checkFile(ctx, c.App, c.path)
	switch {
	case err == nil:
		backup.RemoveLeftovers(c.path) // of a killed call, if compact has repaired the store since
		return c.reportSound(&info)
	case !errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrFormat):
		return c.explainCheck(err)
	}
	if err := rejectMounted(c.path, "salvage"); err != nil {
		return err
	}
	if err := rejectRunningJobs(ctx, c.App, c.path); err != nil {
		return err
	}
	if !retry.Sleep(ctx, app.YieldTime) { // a batch that is between two items claims the next one, which changes the stamp
		return context.Cause(ctx)
	}
	result, err := c.replace(ctx, stamp)
	if err != nil {
		return c.explainReplace(ctx, err)
	}
	return result.report(ctx, c.App, c.printer)
}

// replace salvages the store, and restores the copy under the same lock.
func (c *inPlaceSalvage) replace(ctx context.Context, stamp []byte) (*salvaged, error) {
	var s recovery.Salvaged
	r := backup.Restore{To: c.path, Stamp: stamp}
	r.Make = func(made string) (err error) {
		s, err = recovery.SalvageToReplace(ctx, c.path, made)
		if err != nil {
			return err
		}
		return c.checkCopy(ctx, made)
	}
	kept, err := r.Run(ctx)
	if err != nil {
		return nil, err
	}
	result := newSalvaged(c.path, &s)
	result.SetAside = kept
	return result, nil
}

// checkCopy rejects a copy that restore would reject. A salvage keeps each record whose checksum
// matches, even one that this release cannot decode, so every further call would replace the copy.
func (c *inPlaceSalvage) checkCopy(ctx context.Context, made string) error {
	_, err := checkFile(ctx, c.App, made)
	if errors.Is(err, idem.ErrCorrupt) {
		return app.Fail(app.ExitFailure, "a newer release, if one has used the store; otherwise, if the key's work may run again, "+c.Hint("purge --damaged KEY"),
			"%s has a problem that a salvage does not remove: %w: nothing was changed", c.path, err)
	}
	return err
}

// reportSound reports a store that needs no salvage.
func (c *inPlaceSalvage) reportSound(info *idem.BoltInfo) error {
	result := newSalvaged(c.path, &recovery.Salvaged{Complete: info.Loss == "", Records: int(info.Records), Accept: info.Loss})
	result.SetAside = []string{}
	c.Note("%s is not corrupt: nothing was changed.", render.Printable(c.path))
	c.LossNote(info)
	if c.printer.IsJSON() {
		if err := c.printer.WriteJSON(c.Out, result); err != nil {
			return err
		}
	}
	if !result.Complete {
		return app.Silent(app.ExitProblems)
	}
	return nil
}

// explainCheck adds the remedy for a store that does not open, but is not known to be corrupt.
func (c *inPlaceSalvage) explainCheck(err error) error {
	switch {
	case errors.Is(err, idem.ErrJournal), errors.Is(err, idem.ErrCorrupt): // these name their remedies
		return app.Fail(app.ExitFailure, "", "nothing was changed: %w", err)
	case errors.Is(err, idem.ErrFormat):
		return app.Fail(app.ExitFailure, "the newer release that has used the store", "%w: nothing was changed", err)
	case errors.Is(err, idem.ErrNotIdem) && hasContent(c.path):
		return app.Fail(app.ExitFailure, "if the file was a store, "+c.Hint("salvage NEW"), "%w: nothing was changed", err)
	}
	return err
}

func hasContent(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// explainReplace adds the remedy for a corrupt store that was not replaced.
func (c *inPlaceSalvage) explainReplace(ctx context.Context, err error) error {
	elsewhere := c.Hint("salvage NEW")
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case isLocked(err), errors.As(err, new(*app.ExitError)):
		return err
	case errors.Is(err, idem.ErrJournal):
		return app.Fail(app.ExitFailure, "put the store's journal back, and repeat the command; only if it is lost, "+elsewhere,
			"%s is corrupt, and %w: nothing was changed", c.path, err)
	case errors.Is(err, idem.ErrFormat):
		return app.Fail(app.ExitFailure, "a newer release, if one has used the store; otherwise "+elsewhere, "%w: nothing was changed", err)
	case errors.Is(err, idem.ErrFull), boltfile.NoSpace(boltfile.MarkNoSpace(err)):
		return app.Fail(app.ExitFailure, "free space for two copies of the store, or "+elsewhere+" with NEW on another disk", "salvage %s: %w", c.path, err)
	case errors.Is(err, idem.ErrCorrupt): // the usual hint would be this command
		return app.Fail(app.ExitFailure, elsewhere+" with NEW on another disk", "salvage %s: %w", c.path, err)
	}
	return fmt.Errorf("salvage %s: %w", c.path, err)
}
