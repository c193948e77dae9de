package maintain

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/archive"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/transfer"
	"github.com/idembolt/idem/internal/transfer/dump"
)

// omitsWithheld describes an export from a service that does not serve its buckets.
const omitsWithheld = "outbox events and application buckets: the service serves them only through its socket, or with admin.Config.ServeBuckets"

type exportCommand struct {
	*app.App
	filter      records.Filter
	withSecret  bool
	recordsOnly bool
	backup      *backupOf // nil unless purge is exporting
}

// backupOf replaces the filter of an export by the records that a purge is about to delete.
type backupOf struct {
	entries func(*records.Reader) entrySeq
	written func(*admin.Found)
}

// partial reports whether the export has only selected records.
func (c *exportCommand) partial() bool { return c.backup != nil || !c.filter.Empty() }

func newExportCommand(a *app.App) *cobra.Command {
	c := &exportCommand{App: a}
	cmd := &cobra.Command{
		Use:     "export [FILE]",
		GroupID: app.GroupMaintain,
		Short:   "Write the records as JSON lines",
		Long: `Writes all records, outbox events and application buckets to FILE or standard
output, for idemctl import. Keys that were lost to corruption stay blocked.
Expired records are omitted unless --state selects them. Unreadable ones are
omitted with exit code 5. FILE is replaced only when the export is complete.

With a filter, only the matching records are written, each with its chunks, its
unique entries and the command of its batch, and no buckets. Through an HTTP
--addr, buckets and outbox events are written only if the service sets
admin.Config.ServeBuckets. The export records what it omits, and export, import
and verify warn of it.

Fingerprints are keyed with the store's secret, which a new store needs to
recognize duplicates. --with-secret writes it to the header. Anyone with the
secret can test guesses of the input against fingerprints. A service withholds
the secret from an HTTP --addr, so the flag fails there.`,
		Example: `  idemctl export /backup/idem.jsonl --with-secret
  idemctl export --prefix charge/ --state completed charges.jsonl
  idemctl export | zstd > idem.jsonl.zst`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return c.run(cmd.Context(), append(args, "-")[0]) },
	}
	c.filter.AddFlags(a, cmd)
	flags := cmd.Flags()
	flags.BoolVar(&c.withSecret, "with-secret", false, "include the secret of the store")
	flags.BoolVar(&c.recordsOnly, "records-only", false, "omit outbox events and application buckets")
	return cmd
}

func (c *exportCommand) run(ctx context.Context, name string) error {
	if _, err := c.NewPrinter("export"); err != nil {
		return err
	}
	if err := c.filter.Validate(c.App); err != nil {
		return err
	}
	var end archive.End
	err := c.WriteFile(ctx, name, func(w io.Writer) (err error) {
		end, err = c.writeBuffered(ctx, w)
		return err
	})
	if err != nil {
		return err
	}
	written := app.Plural(end.Records, "record")
	if end.Entries > 0 {
		written += " and " + app.Plural(end.Entries, "bucket key")
	}
	c.Note("Exported %s.", written)
	if end.Damaged > 0 {
		return app.Fail(app.ExitPartial, c.Hint("check"), "%s cannot be read: omitted from the export", app.Plural(end.Damaged, "record"))
	}
	return nil
}

// transferOf returns the buckets and lost ranges of a store.
func transferOf(s app.Store) transfer.Store {
	if service, ok := s.(*admin.Client); ok {
		return service.Transfer()
	}
	return dump.Files{Store: s}
}

// secretSHA256 identifies the secret of a store. It returns "" if that is unknown.
func secretSHA256(s app.Store) string {
	if service, ok := s.(*admin.Client); ok && s.Secret() == nil {
		return service.SecretSHA256()
	}
	return archive.SecretSHA256(s.Secret())
}

func (c *exportCommand) writeBuffered(ctx context.Context, w io.Writer) (archive.End, error) {
	buffered := bufio.NewWriterSize(w, 64<<10)
	end, err := c.write(ctx, buffered)
	return end, errors.Join(err, buffered.Flush())
}

func (c *exportCommand) write(ctx context.Context, w io.Writer) (end archive.End, err error) {
	r, err := records.NewReader(ctx, c.App)
	if err != nil {
		return end, err
	}
	header := archive.Header{Store: r.Info.ID, At: r.Now(), Behind: r.Info.Behind - r.Info.Ahead}
	if err := r.With(ctx, func(s app.Store) error { return c.describe(ctx, s, &header) }); err != nil {
		return end, err
	}
	warnOmitted(c.App, header)
	out, err := archive.NewWriter(w, header)
	if err != nil {
		return end, err
	}
	shown, done := app.NewProgress(c.App, "exported", r.Info.Records, render.Count), int64(0)
	defer shown.End()
	var newest uint64 // only a file store reports its version
	record := func(f *admin.Found) error {
		newest = max(newest, f.Version)
		done++
		shown.Step(done)
		if c.backup != nil {
			c.backup.written(f)
		}
		return out.Write(f)
	}
	if header.Buckets {
		err = c.readAll(ctx, r.Info, out, record)
	} else {
		err = c.readRecords(ctx, r, record)
	}
	if err != nil {
		return end, err
	}
	var after archive.Header
	err = r.With(ctx, func(s app.Store) (err error) {
		r.Info, err = s.Info(ctx)
		return errors.Join(err, c.describe(ctx, s, &after))
	})
	if err != nil {
		return end, err
	}
	if after.Buckets != header.Buckets || slices.Contains(after.Omits, omitsWithheld) != slices.Contains(header.Omits, omitsWithheld) {
		return end, app.Fail(app.ExitFailure, "run it again", "the store got its first bucket during the export")
	}
	return out.Close(max(newest, r.Info.Version))
}

// describe completes a header.
func (c *exportCommand) describe(ctx context.Context, s app.Store, h *archive.Header) error {
	h.Omits = nil // it may run twice
	if h.SecretSHA256 = secretSHA256(s); c.withSecret {
		if h.Secret = s.Secret(); h.Secret == nil {
			return app.Fail(app.ExitFailure, "--db PATH on the service's host, or omit --with-secret", "a service reveals its secret only through its socket")
		}
	}
	if c.backup != nil { // it omits nothing that the purge deletes
		return nil
	}
	if !c.filter.Empty() {
		h.Omits = append(h.Omits, "records that do not match its filter")
	}
	has, err := transferOf(s).Inventory(ctx)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		h.Omits = append(h.Omits, "any outbox events and application buckets: the service is too old to export them")
		return nil
	case errors.Is(err, idem.ErrCorrupt) && c.recordsOnly:
		h.Omits = append(h.Omits, "any outbox events and application buckets")
		return nil
	case err != nil:
		return err
	case (len(has.Buckets) > 0 || has.Withheld) && (c.recordsOnly || !c.filter.Empty()):
		h.Omits = append(h.Omits, "outbox events and application buckets")
	case has.Withheld:
		h.Omits = append(h.Omits, omitsWithheld)
	default:
		h.Buckets = len(has.Buckets) > 0
	}
	if h.Lost = has.Lost; has.File || has.Withheld {
		return nil
	}
	outboxes, err := app.Outboxes(s).OutboxStats(ctx)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	for _, o := range outboxes {
		if o.Waiting+o.Parked > 0 && !slices.ContainsFunc(has.Buckets, func(b transfer.Bucket) bool { return string(b.Name) == o.Bucket }) {
			h.Omits = append(h.Omits, fmt.Sprintf("the events of outbox %q: copy them with the database server's tools", o.Bucket))
		}
	}
	return err
}

func warnOmitted(a *app.App, h archive.Header) {
	for _, what := range h.Omits {
		a.Warn("the export omits %s", render.Printable(what))
	}
}
