package change

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/removal"
)

// readBatches reads those of the named keys. Without keys it reads the records of all batches.
func (s *selection) readBatches(ctx context.Context, r *records.Reader, batches *removal.Batches) error {
	if len(s.keys) > 0 {
		return r.With(ctx, func(store app.Store) error {
			for _, key := range s.keys {
				if err := batches.Read(ctx, store, key); err != nil {
					return err
				}
			}
			return nil
		})
	}
	all := *r
	all.Only, all.ShowParts = nil, true
	for _, name := range kind.PerScope() {
		q := idem.Query{Prefix: name + "/", OmitValues: true}
		for e, err := range all.Entries(ctx, q, func(e *records.Entry) bool { return e.Damage == nil && e.BuiltinKind() == name }) {
			if err != nil {
				return err
			}
			batches.Add(e.Key.ID, e.Record)
		}
	}
	return nil
}

// changeBatches applies a change to the records of the scopes that were met. See app.Bulk.Apply.
func (s *selection) changeBatches(ctx context.Context, batches *removal.Batches, apply func(idem.Store, *idem.Record) error) error {
	return app.Bulk[idem.Record, struct{}]{
		Key:   func(own *idem.Record) idem.Key { return own.Key },
		Apply: func(store idem.Store, own *idem.Record) (struct{}, error) { return struct{}{}, apply(store, own) },
		Size:  func(_ idem.Store, own *idem.Record) int { return own.Size },
		Done:  func(*idem.Record, struct{}) {},
	}.Run(ctx, s.App, batches.Met)
}
