package removal

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

// Batches finds the records that belong to whole scopes, such as each.command/SCOPE, for the items
// that are changed. Read them before changing the items. The zero value has no records.
type Batches struct {
	// Met has the records of the scopes whose items were passed to Meet.
	Met []idem.Record

	unmet map[string][]idem.Record // by the scope that they belong to; nil if read and none is left
}

// Add notes records that belong to a scope.
func (b *Batches) Add(scope string, own ...idem.Record) {
	if b.unmet == nil {
		b.unmet = make(map[string][]idem.Record)
	}
	b.unmet[scope] = append(b.unmet[scope], own...)
}

// Read adds the records of an item's scope, unless it has read them before.
func (b *Batches) Read(ctx context.Context, s idem.Store, item idem.Key) error {
	if _, read := b.unmet[item.Scope]; read {
		return nil
	}
	var own []idem.Record
	for _, name := range kind.PerScope() {
		rec, err := s.Get(ctx, idem.Key{Scope: name, ID: item.Scope})
		switch {
		case errors.Is(err, idem.ErrNotFound), errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrFormat):
		case err != nil:
			return err
		case rec.BuiltinKind() == name:
			own = append(own, rec)
		}
	}
	b.Add(item.Scope, own...)
	return nil
}

// Meet notes an item.
func (b *Batches) Meet(item idem.Key) {
	if own := b.unmet[item.Scope]; own != nil {
		b.Met, b.unmet[item.Scope] = append(b.Met, own...), nil
	}
}

// DeleteIfUnused deletes a record of Batches.Met if its scope has no item left. It keeps one that
// has changed, because a batch is using it.
func DeleteIfUnused(ctx context.Context, s idem.Store, own *idem.Record) error {
	for item, err := range s.Scan(ctx, idem.Query{Prefix: own.Key.ID + "/", OmitValues: true}) {
		if item.Key == (idem.Key{}) {
			return err
		}
		return nil // an unreadable item counts too
	}
	if err := s.Delete(ctx, own.Key, own.Version); !resolve.Changed(err) {
		return err
	}
	return nil
}
