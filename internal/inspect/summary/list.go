package summary

import (
	"context"
	"encoding/json"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/platform/proc"
)

// List describes the last list that idemctl each was given for a scope.
type List struct {
	Items      *int64 `json:"items"`       // nil if the list was not read to its end
	NotStarted *int64 `json:"not_started"` // distinct items without a record; nil if unknown
	// Estimated reports that no call has counted NotStarted, as while one runs or after it was killed. It is never stored.
	Estimated bool `json:"estimated,omitempty"`
	// AtLeast is a lower bound of NotStarted, from a call that stopped counting.
	AtLeast int64 `json:"not_started_at_least,omitempty"`
	// AtLimit reports that the call stopped at --limit.
	AtLimit bool `json:"at_limit,omitempty"`
}

// StoredList is the value of a scope's each.command record.
type StoredList struct {
	List
	// Process is the proc.ID of a call that has not ended. It shows that a batch is running between two items.
	Process string `json:"process,omitempty"`
	// WarnedEmpty reports that a call has warned of the scope's expiry since a list last had items.
	WarnedEmpty bool `json:"warned_empty,omitempty"`
	// Open identifies the unfinished items, so that a reader notices when their records are removed.
	Open OpenItems `json:"open,omitzero"`
	// Listed outlasts the list: it describes all calls that have kept items of the scope.
	Listed expiry.Listing `json:"listed,omitzero"`
}

// Remaining is the number of items that are known or estimated not to have started. l may be nil.
func (l *List) Remaining() int64 {
	switch {
	case l == nil:
		return 0
	case l.NotStarted == nil:
		return l.AtLeast
	}
	return max(*l.NotStarted, l.AtLeast)
}

// listOf returns the list in an each.command record, or nil.
func listOf(rec *idem.Record) *StoredList {
	var list StoredList
	if rec.BuiltinKind() != kind.EachCommand || json.Unmarshal(rec.Value, &list) != nil {
		return nil
	}
	return &list
}

// ReadList returns the stored list of a scope, or nil if it has no readable one.
func ReadList(ctx context.Context, store idem.Store, scope string) *StoredList {
	rec, err := store.Get(ctx, idem.Key{Scope: kind.EachCommand, ID: scope})
	if err != nil {
		return nil
	}
	return listOf(&rec)
}

// ReadList sets the List of a batch whose keys have been counted. The counts stand without it.
func (b *Batch) ReadList(ctx context.Context, store idem.Store) {
	b.setList(ReadList(ctx, store, b.Scope))
}

func (b *Batch) setList(stored *StoredList) {
	if stored == nil {
		return
	}
	list := stored.List
	if list.Items != nil && list.NotStarted == nil {
		missing := max(0, *list.Items-b.Total())
		list.NotStarted, list.Estimated = &missing, true
	} else {
		b.watched.addReleased(&list, stored.Open)
	}
	b.List = &list
}

// isRunning reports whether the call that stored the list is alive on this machine.
func (l *StoredList) isRunning() bool {
	id, err := proc.ParseID(l.Process)
	return err == nil && id.Liveness() == proc.Alive
}

// Lists holds the lists of all scopes of idemctl each, which decide the rank of a batch. The zero value has read none.
type Lists struct {
	byScope map[string]*StoredList // nil for a scope without a readable list
	after   string
	done    bool
}

// Read continues to read the lists, for about as long as given, and reports whether it has read them all.
func (l *Lists) Read(ctx context.Context, store idem.Store, limit time.Duration) (done bool, err error) {
	if l.done {
		return true, nil
	}
	if l.byScope == nil {
		l.byScope = make(map[string]*StoredList)
	}
	began := time.Now()
	for rec, err := range store.Scan(ctx, idem.Query{Prefix: kind.EachCommand + "/", After: l.after}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return false, err
		} else if err != nil { // the scan of the records reports a corrupt one
			continue
		}
		l.byScope[rec.Key.ID], l.after = listOf(&rec), rec.Key.String()
		if time.Since(began) > limit {
			return false, nil
		}
	}
	l.done = true
	return true, nil
}

// unfinished is the number of items that are known not to be done.
func (b *Batch) unfinished() int64 { return b.Total() - b.Done + b.List.Remaining() }
