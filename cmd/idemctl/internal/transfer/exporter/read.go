package exporter

import (
	"cmp"
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/inspect/dump"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// readAll exports records and buckets of one moment.
func (c *Exporter) readAll(ctx context.Context, out *archive.Writer, record func(*shown.Found) error) error {
	var cut error // hidden from Use, which would start again after a part was written
	err := c.Use(ctx, app.Read, func(s app.Store) error {
		begun, write := false, frameWriter(ctx, s, out, record)
		err := dumpStore(ctx, s, func(f transfer.Frame) error { begun = true; return write(f) })
		if begun {
			cut, err = err, nil
		}
		return err
	})
	return cmp.Or(cut, err)
}

// dumpStore closes a file as soon as it has a snapshot of it.
func dumpStore(ctx context.Context, s app.Store, each func(transfer.Frame) error) error {
	if service, ok := s.(*admin.Client); ok {
		return admin.Internal.Dump(ctx, service, each)
	}
	return dump.Read(ctx, s, func() { _ = s.Close() }, each)
}

func frameWriter(ctx context.Context, s app.Store, out *archive.Writer, record func(*shown.Found) error) func(transfer.Frame) error {
	judge := shown.NewJudge(s)
	return func(f transfer.Frame) error {
		switch {
		case f.Entry != nil:
			return out.WriteEntry(f.Entry)
		case f.Bucket != nil:
			return out.WriteBucket(f.Bucket)
		case f.Record == nil:
			return errors.New("the service sent an unknown item: upgrade idemctl")
		}
		rec, corruption := dump.Record(f.Record)
		found := judge.Look(ctx, rec, corruption)
		return record(&found)
	}
}

// readRecords exports the records that match the filter, with their parts. It reads a held file from a snapshot.
func (c *Exporter) readRecords(ctx context.Context, r *records.Reader, record func(*shown.Found) error) error {
	if r.Held {
		var frozen *idem.BoltStore
		if err := r.With(ctx, func(s app.Store) (err error) { frozen, err = dump.Freeze(ctx, s); return err }); err != nil {
			return err
		}
		defer func() { _ = frozen.Close() }()
		r.Snapshot = frozen
	}
	selected, err := c.selectUnits(ctx, r)
	if err != nil {
		return err
	}
	units, err := c.unitsOf(ctx, r, selected)
	if err != nil {
		return err
	}
	for e, err := range units {
		if err != nil {
			return err
		}
		if err := record(&e.Found); err != nil {
			return err
		}
	}
	return nil
}
