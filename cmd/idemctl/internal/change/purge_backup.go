package change

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/outfile"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/exporter"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// validateBackup rejects a --backup that could not be written or restored, before the prompt.
func (c *purgeCommand) validateBackup() error {
	switch {
	case c.backup == "":
		return nil
	case c.expired || c.damaged:
		return app.Usage("--backup cannot restore expired or corrupt records: omit it, or copy the whole store first")
	case c.backup == "-":
		return app.Usage("--backup needs a file, which is synced before anything is deleted")
	}
	if _, err := os.Lstat(c.backup); err == nil {
		return c.backupExists()
	}
	t, err := outfile.Follow(c.backup)
	if err != nil {
		return app.Fail(app.ExitFailure, "", "--backup %q: %w: nothing was deleted", c.backup, err)
	}
	return c.RefuseTarget("--backup", c.backup, t, nil)
}

func (c *purgeCommand) backupExists() error {
	return app.Fail(app.ExitFailure, "another file name", "--backup %q exists and is never overwritten: nothing was deleted", c.backup)
}

// writeBackup exports the records that the plan would delete, and limits the plan to the versions that the file holds.
func (c *purgeCommand) writeBackup(ctx context.Context, plan *purgePlan) error {
	saved := &records.NameSet{}
	export := exporter.Exporter{App: c.App, Filter: c.filter, Backup: &exporter.Backup{
		Keys: c.keys,
		Entries: func(r *records.Reader) records.EntrySeq {
			r.ShowParts = c.filter.ListsParts()
			return c.selected(ctx, r, plan, plan.previewed)
		},
		Written: func(f *shown.Found) { saved.Add(versionName(&f.Record)) },
	}}
	err := outfile.Create(c.backup, func(w io.Writer) error {
		_, err := export.WriteBuffered(ctx, w)
		return err
	})
	switch by := app.Interrupted(ctx); {
	case errors.Is(err, fs.ErrExist):
		return c.backupExists()
	case err != nil && by != nil:
		return app.Fail(by.Code(), "", "%w: nothing was deleted", by)
	case err != nil:
		return app.Fail(app.ExitFailure, "", "write the backup %q: %w: nothing was deleted", c.backup, err)
	}
	name := c.backup
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	// A key that has run again since the purge keeps its new record, and does not stop the others from being restored.
	plan.saved, plan.Backup, plan.Restore = saved, c.backup, c.Hint("import "+render.ShellQuote(name)+" --on-conflict skip")
	c.Note("Wrote the backup. To undo the purge: %s", plan.Restore)
	return nil
}
