package maintain

import (
	"context"
	"errors"
	"sync"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/archive"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/transfer"
	"github.com/idembolt/idem/internal/transfer/dump"
)

// readAll exports records and buckets of one moment.
func (c *exportCommand) readAll(ctx context.Context, info idem.BoltInfo, out *archive.Writer, record func(*admin.Found) error) error {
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

// readRecords exports the records that match the filter, with their parts. It reads a held file from a snapshot.
func (c *exportCommand) readRecords(ctx context.Context, r *records.Reader, record func(*admin.Found) error) error {
	if r.Held {
		var frozen *idem.BoltStore
		if err := r.With(ctx, func(s app.Store) (err error) { frozen, err = dump.Freeze(ctx, s); return err }); err != nil {
			return err
		}
		defer func() { _ = frozen.Close() }()
		r.Snapshot = frozen
	}
	selected := make(map[string]bool)
	if !c.filter.Empty() {
		r.Select(&c.filter)
		for e, err := range r.Entries(ctx, idem.Query{OmitValues: true}, func(*records.Entry) bool { return true }) {
			if err != nil {
				return err
			}
			selected[unitOf(&e.Record)] = true
		}
	}
	r.WarnKinds(c.filter.Kinds)
	expired := r.Only.Narrow(idem.Query{}).Expired
	r.ShowParts, r.Only = true, nil
	keep := func(e *records.Entry) bool { return c.filter.Empty() || e.Damage != nil || selected[unitOf(&e.Record)] }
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
