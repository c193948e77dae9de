package change

import (
	"context"
	"errors"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// scopeRecords finds the records that belong to whole scopes, such as each.command/SCOPE, for the items that a command changes.
type scopeRecords struct {
	unmet map[string][]records.Entry // by the scope that they belong to
	met   []records.Entry
}

// load reads those of the named keys. Without keys it reads them all: there are only as many as batches.
func (s *scopeRecords) load(ctx context.Context, r *records.Reader, keys []idem.Key) error {
	if len(keys) > 0 {
		return r.With(ctx, func(store app.Store) error { return s.loadNamed(ctx, store, keys) })
	}
	all := *r
	all.Only, all.ShowParts = nil, true
	s.unmet = make(map[string][]records.Entry)
	for _, name := range kind.PerScope() {
		q := idem.Query{Prefix: name + "/", OmitValues: true}
		for e, err := range all.Entries(ctx, q, func(e *records.Entry) bool { return e.Damage == nil && e.BuiltinKind() == name }) {
			if err != nil {
				return err
			}
			s.unmet[e.Key.ID] = append(s.unmet[e.Key.ID], e)
		}
	}
	return nil
}

func (s *scopeRecords) loadNamed(ctx context.Context, store app.Store, keys []idem.Key) error {
	s.unmet = make(map[string][]records.Entry)
	for _, key := range keys {
		s.unmet[key.Scope] = nil
	}
	judge := shown.NewJudge(store)
	for scope := range s.unmet {
		for _, name := range kind.PerScope() {
			rec, err := store.Get(ctx, idem.Key{Scope: name, ID: scope})
			switch {
			case errors.Is(err, idem.ErrNotFound), errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrFormat):
			case err != nil:
				return err
			case rec.BuiltinKind() == name:
				s.unmet[scope] = append(s.unmet[scope], records.Entry{Found: judge.Look(ctx, rec, nil)})
			}
		}
	}
	return nil
}

// meet notes an item.
func (s *scopeRecords) meet(item idem.Key) {
	s.met = append(s.met, s.unmet[item.Scope]...)
	delete(s.unmet, item.Scope)
}

// change applies a change to the records of the scopes that were met. See app.Bulk.Apply.
func (s *scopeRecords) change(ctx context.Context, store app.TurnTaker, apply func(idem.Store, *records.Entry) error) error {
	return app.Bulk[records.Entry, struct{}]{
		Key:   func(own *records.Entry) idem.Key { return own.Key },
		Apply: func(s idem.Store, own *records.Entry) (struct{}, error) { return struct{}{}, apply(s, own) },
		Size:  func(_ idem.Store, own *records.Entry) int { return own.Size },
		Done:  func(*records.Entry, struct{}) {},
	}.Run(ctx, store, s.met)
}

// deleteIfUnused deletes the record of a scope that has no item left. It keeps one that has changed, as a batch is using it.
func deleteIfUnused(ctx context.Context, s idem.Store, own *records.Entry) error {
	for item, err := range s.Scan(ctx, idem.Query{Prefix: own.Key.ID + "/", OmitValues: true}) {
		if item.Key == (idem.Key{}) {
			return err
		}
		return nil // an unreadable item counts too
	}
	if err := s.Delete(ctx, own.Key, own.Version); !errors.Is(err, idem.ErrConflict) && !errors.Is(err, idem.ErrNotFound) {
		return err
	}
	return nil
}
