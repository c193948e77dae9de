package exporter

import (
	"context"
	"errors"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/transfer"
	"github.com/idembolt/idem/internal/transfer/dump"
)

// readAll exports records and buckets of one moment.
func (c *Exporter) readAll(ctx context.Context, info idem.BoltInfo, out *archive.Writer, record func(*admin.Found) error) error {
	s, err := c.Hold(ctx, app.Read)
	if err != nil {
		return err
	}
	release := sync.OnceFunc(func() { _ = s.Close() })
	defer release()
	judge := records.NewJudge(s)
	each := func(f transfer.Frame) error {
		switch {
		case f.Entry != nil:
			return out.WriteEntry(f.Entry)
		case f.Bucket != nil:
			return out.WriteBucket(f.Bucket)
		case f.Record == nil:
			return errors.New("the service sent an unknown item: upgrade idemctl")
		}
		rec, damage := dump.Record(f.Record)
		found := judge.Look(ctx, rec, damage)
		return record(&found)
	}
	if service, ok := s.(*admin.Client); ok {
		return service.Transfer().Dump(ctx, each)
	}
	return dump.Read(ctx, s, release, each)
}

// selectUnits returns the names of the units that a partial export holds: the selected ones, and the records of their scopes.
func (c *Exporter) selectUnits(ctx context.Context, r *records.Reader) (*records.NameSet, error) {
	var entries records.EntrySeq
	switch {
	case c.Backup != nil:
		entries = c.Backup.Entries(r)
	case c.partial():
		r.Select(&c.Filter)
		r.ShowParts = c.Filter.ListsParts()
		entries = r.Entries(ctx, idem.Query{OmitValues: !records.NamesUnique(&c.Filter)}, func(*records.Entry) bool { return true })
		defer r.WarnKinds(c.Filter.Kinds)
	default:
		return nil, nil
	}
	selected, scope := &records.NameSet{}, ""
	for e, err := range entries {
		if err != nil {
			return nil, err
		}
		selected.Add(records.UnitOf(&e.Record))
		if e.Key.Scope != scope {
			scope = e.Key.Scope
			for _, name := range kind.PerScope() {
				selected.Add(records.UnitOf(&idem.Record{Key: idem.Key{Scope: name, ID: scope}}))
			}
		}
	}
	return selected, r.HintRetryable(ctx, &c.Filter)
}

// readRecords exports the records that match the filter, with their parts. It reads a held file from a snapshot.
func (c *Exporter) readRecords(ctx context.Context, r *records.Reader, record func(*admin.Found) error) error {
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
	expired := r.Only.Narrow(idem.Query{}).Expired
	r.ShowParts, r.Only = true, nil
	partial := c.partial()
	keep := func(e *records.Entry) bool {
		if e.Damage != nil {
			return c.Backup == nil // a purge does not delete it
		}
		return !partial || selected.Has(records.UnitOf(&e.Record))
	}
	for e, err := range r.Entries(ctx, idem.Query{Expired: expired}, keep) {
		if err != nil {
			return err
		}
		if err := record(&e.Found); err != nil {
			return err
		}
	}
	return nil
}
