// Package exporter writes an export, for idemctl export and for the backup of idemctl purge.
package exporter

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Exporter writes one export of the store of its App.
type Exporter struct {
	*app.App
	Filter      records.Filter
	WithSecret  bool
	RecordsOnly bool
	Backup      *Backup // nil unless purge is exporting
}

// Backup replaces the filter of an export by the records that a purge is about to delete.
type Backup struct {
	Keys    []idem.Key // that the user has named instead of conditions
	Entries func(*records.Reader) records.EntrySeq
	Written func(*shown.Found)
}

// partial reports whether the export has only selected records.
func (c *Exporter) partial() bool { return c.Backup != nil || !c.Filter.Empty() }

// Whole reports whether the export must have everything that the store has, or fail.
func (c *Exporter) Whole() bool { return !c.partial() && !c.RecordsOnly }

// WriteBuffered writes the export to w and returns its counts.
func (c *Exporter) WriteBuffered(ctx context.Context, w io.Writer) (archive.End, error) {
	buffered := bufio.NewWriterSize(w, 64<<10)
	end, err := c.write(ctx, buffered)
	return end, errors.Join(err, buffered.Flush())
}

func (c *Exporter) write(ctx context.Context, w io.Writer) (end archive.End, err error) {
	r, err := records.NewReader(ctx, c.App)
	if err != nil {
		return end, err
	}
	header := archive.Header{Store: r.Info.ID, At: r.Now(), Behind: r.Info.Behind - r.Info.Ahead, PurgeBackup: c.Backup != nil}
	if err := r.With(ctx, func(s app.Store) error { return c.describe(ctx, s, &header) }); err != nil {
		return end, err
	}
	WarnOmitted(c.App, header)
	out, err := archive.NewWriter(w, header)
	if err != nil {
		return end, err
	}
	progress, done := app.NewProgress(c.App, "exported", r.Info.Records, human.Count), int64(0)
	defer progress.End()
	var newest uint64 // only a file store reports its version
	record := func(f *shown.Found) error {
		newest = max(newest, f.Version)
		done++
		progress.Step(done)
		if c.Backup != nil {
			c.Backup.Written(f)
		}
		return out.Write(f)
	}
	if header.Buckets {
		err = c.readAll(ctx, out, record)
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
	if after.Buckets != header.Buckets {
		return end, app.Fail(app.ExitFailure, "run it again", "the store got its first bucket during the export")
	}
	return out.Close(max(newest, r.Info.Version))
}

// describe completes a header.
func (c *Exporter) describe(ctx context.Context, s app.Store, h *archive.Header) error {
	h.Omits = nil // it may run twice
	if h.SecretSHA256 = app.SecretSHA256(s); c.WithSecret {
		if h.Secret = s.Secret(); h.Secret == nil {
			return app.Fail(app.ExitFailure, "--db on the service's host; or --with-secret=false, for an export that cannot replace a lost store",
				"a service reveals its secret only through its socket")
		}
	}
	if c.Backup != nil { // it omits nothing that the purge deletes
		return nil
	}
	if !c.Filter.Empty() {
		h.Omits = append(h.Omits, "records that do not match its filter")
	}
	has, err := admin.Internal.Transfer(s).Inventory(ctx)
	switch {
	case errors.Is(err, idem.ErrCorrupt) && c.RecordsOnly:
		h.Omits = append(h.Omits, "any outbox events and application buckets")
		return nil
	case err != nil:
		return err
	case (len(has.Buckets) > 0 || has.Withheld) && !c.Whole():
		h.Omits = append(h.Omits, "outbox events and application buckets")
	case has.Withheld:
		return app.Fail(app.ExitFailure, "--db on the service's host; or --records-only, which omits them",
			"the service serves outbox events and application buckets only through its socket, or with admin.Config.ServeBuckets")
	default:
		h.Buckets = len(has.Buckets) > 0
	}
	if h.Lost = has.Lost; has.File || has.Withheld {
		return nil
	}
	return c.describeServerOutboxes(ctx, s, has.Buckets, h)
}

// describeServerOutboxes accounts for the events in a database server's tables, which no export has.
func (c *Exporter) describeServerOutboxes(ctx context.Context, s app.Store, buckets []transfer.Bucket, h *archive.Header) error {
	outboxes, err := app.Outboxes(s).OutboxStats(ctx)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	for _, o := range outboxes {
		if o.Waiting+o.Parked == 0 || slices.ContainsFunc(buckets, func(b transfer.Bucket) bool { return string(b.Name) == o.Bucket }) {
			continue
		}
		if c.Whole() {
			return app.Fail(app.ExitFailure, "the database server's backup tools; or --records-only --with-secret, which omits the events",
				"an export cannot hold the events of outbox %q", o.Bucket)
		}
		h.Omits = append(h.Omits, fmt.Sprintf("the events of outbox %q: copy them with the database server's tools", o.Bucket))
	}
	return err
}

// WarnOmitted prints a warning for everything that an export omits.
func WarnOmitted(a *app.App, h archive.Header) {
	for _, what := range h.Omits {
		a.Warn("the export omits %s", render.Printable(what))
	}
}
