package summary

import (
	"context"
	"encoding/json"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// List describes the last list that idemctl each was given for a scope. Its JSON is the value of the scope's each.command record.
type List struct {
	Items      *int64 `json:"items"`       // nil if the list was not read to its end
	NotStarted *int64 `json:"not_started"` // distinct items without a record; nil if unknown
	// Estimated reports that no call has counted NotStarted, as while one runs or after it was killed. It is never stored.
	Estimated bool `json:"estimated,omitempty"`
}

// ReadList sets the List of a batch whose keys have been counted. The counts stand without it, so an unreadable record leaves it nil.
func (b *Batch) ReadList(ctx context.Context, store idem.Store) {
	var list List
	rec, err := store.Get(ctx, idem.Key{Scope: kind.EachCommand, ID: b.Scope})
	if err != nil || rec.BuiltinKind() != kind.EachCommand || json.Unmarshal(rec.Value, &list) != nil {
		return
	}
	if list.Items != nil && list.NotStarted == nil {
		missing := max(0, *list.Items-b.Total())
		list.NotStarted, list.Estimated = &missing, true
	}
	b.List = &list
}

// ReadLists adds the lists that a service has not sent to the batches of a finished summary. A selection has none: it may omit items.
func (s *Summary) ReadLists(ctx context.Context, store idem.Store) {
	if !s.Done || s.Only != nil {
		return
	}
	for _, b := range s.Batches.First {
		if b.List == nil {
			b.ReadList(ctx, store)
		}
	}
	s.Batches.Order = compareBatches // JSON does not carry it
	s.Batches.Sort()
}

// unfinished is the number of items that are known not to be done.
func (b *Batch) unfinished() int64 {
	n := b.Total() - b.Done
	if b.List != nil && b.List.NotStarted != nil {
		n += *b.List.NotStarted
	}
	return n
}
