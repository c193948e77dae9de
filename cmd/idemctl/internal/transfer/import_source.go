package transfer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/exporter"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/keylist"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/platform/disk"
)

// importSource is validated input that can be read repeatedly.
type importSource struct {
	total   int
	records func(each func(idem.Record) error) error
	close   func() error

	// Only a file of keys has these.
	plainList bool // it has only ids, all of them completed
	twins     func(each func(keylist.Twin) error) error

	// Only an export has the rest.
	contents     archive.Contents
	entries      func(each func(transfer.Entry) error) error
	fingerprints int // records that have one
	units        units
}

// readExport validates an export.
func (c *importCommand) readExport(ctx context.Context, name string) (*importSource, error) {
	src := &importSource{}
	f, err := c.openRereadable(ctx, name, func(from io.Reader, _ io.ReaderAt) (err error) {
		sniffer := &sheet.Sniffer{From: from}
		src.contents, err = archive.Visitor{Edited: c.filtered, Record: func(rec idem.Record) error {
			if !rec.Fingerprint.IsZero() {
				src.fingerprints++
			}
			src.units.note(&rec)
			return context.Cause(ctx)
		}}.Read(sniffer)
		if err == nil {
			return c.admit(&src.contents)
		}
		try := ""
		if errors.Is(err, archive.ErrEdited) {
			try = "--filtered, if the change was deliberate"
		} else if errors.Is(err, archive.ErrNotExport) {
			try = "--scope NAME, for a list of ids, JSON Lines or CSV"
		}
		return app.Fail(app.ExitFailure, try, "%s: %w: nothing was imported", name, cmp.Or(sniffer.WorkbookError(), err))
	})
	if err != nil {
		return nil, err
	}
	reread := func(v archive.Visitor) error {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		v.Edited = c.filtered
		again, err := v.Read(f)
		if err == nil && again.SHA256 != src.contents.SHA256 {
			err = errors.New("the export was changed while it was read")
		}
		return err
	}
	src.total, src.close = src.contents.Records, f.Close
	src.records = func(each func(idem.Record) error) error { return reread(archive.Visitor{Record: each}) }
	src.entries = func(each func(transfer.Entry) error) error { return reread(archive.Visitor{Entry: each}) }
	return src, nil
}

// admit reports what an export lacks, and removes what the flags exclude.
func (c *importCommand) admit(contents *archive.Contents) error {
	if contents.Unblocked > 0 && !c.acceptLoss {
		return app.Fail(app.ExitFailure, "idemctl salvage on the source and export the result, which keeps the keys blocked; or "+acceptLossHint,
			"the export omits corrupt records, whose keys would run again: nothing was imported")
	}
	if c.acceptLoss {
		contents.Lost = nil
	}
	if c.recordsOnly {
		contents.Sequences = nil
	}
	if contents.Damaged > 0 && contents.Lost == nil {
		c.Warn("the export omits corrupt or lost records: their keys will run again")
	}
	if contents.Edited {
		c.Warn("the export was edited: a large value needs its chunk lines, and a table row its table.unique line")
	}
	exporter.WarnOmitted(c.App, contents.Header)
	return nil
}

// openRereadable returns a file with the input, which check must read to its end. A pipe is copied to an unnamed file only as
// fast as check accepts it. The second argument of check has what was read so far.
func (c *importCommand) openRereadable(ctx context.Context, name string, check func(io.Reader, io.ReaderAt) error) (*os.File, error) {
	from, f, err := app.OpenInput(c.App, name)
	if err != nil {
		return nil, err
	}
	in := io.Reader(from)
	if f == nil {
		defer func() { _ = from.Close() }()
		if f, err = disk.CreateUnlinked("", "idemctl-import-"); err != nil {
			return nil, err
		}
		in = io.TeeReader(from, f)
	}
	if err = check(in, f); err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}
