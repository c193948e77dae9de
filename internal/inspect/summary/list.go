package summary

import (
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/platform/proc"
)

// Watch makes the batch compare its records with the outcomes of its list, at the store's time now.
// An item that Add does not meet, as after a purge, then counts as not started. Watch must precede
// the first Add. A caller that then fails to add all records of the scope must call Unwatch.
func (b *Batch) Watch(list *worklist.Stored, now time.Time) { b.watched = list.Watch(now) }

// Unwatch ends Watch, because a partial count proves no absence.
func (b *Batch) Unwatch() { b.watched = nil }

// ReadList sets the List of a batch whose keys have been counted. The counts stand without it.
func (b *Batch) ReadList(ctx context.Context, store idem.Store) {
	b.setList(idem.Internal.ReadList(ctx, store, b.Scope))
}

func (b *Batch) setList(stored *worklist.Stored) {
	if stored != nil {
		b.Changed += min(b.Done, b.watched.ChangedOutsideSample())
	}
	b.List = stored.Current(&b.Keys, b.watched)
}

// HeldBack counts those of Failed that have no record.
func (b *Batch) HeldBack() int64 {
	if b.List == nil {
		return 0
	}
	return b.List.HeldBack
}

// hasFault reports whether the last call held back items or failed to list them, which matters even
// if the scope has no record. l may be nil.
func hasFault(l *worklist.Stored) bool { return l != nil && (l.HeldBackItems.Count > 0 || l.Failed()) }

// isRunning reports whether the call that stored the list is alive on this machine.
func isRunning(l *worklist.Stored) bool {
	id, err := proc.ParseID(l.Process)
	return err == nil && id.Liveness() == proc.Alive
}

// Lists holds the lists of all scopes of idemctl each, which decide the rank of a batch. The zero value has read none.
type Lists struct {
	byScope map[string]*worklist.Stored // nil for a scope without a readable list
	faulty  []string                    // the prefixes of the scopes whose lists have a fault, sorted when done
	after   string
	done    bool
}

// Read continues to read the lists, for about as long as given, and reports whether it has read them all.
func (l *Lists) Read(ctx context.Context, store idem.Store, limit time.Duration) (done bool, err error) {
	if l.done {
		return true, nil
	}
	if l.byScope == nil {
		l.byScope = make(map[string]*worklist.Stored)
	}
	began := time.Now()
	for rec, err := range store.Scan(ctx, idem.Query{Prefix: kind.EachCommand + "/", After: l.after}) {
		if err != nil && rec.Key == (idem.Key{}) {
			return false, err
		} else if err != nil { // the scan of the records reports a corrupt one
			continue
		}
		list := idem.Internal.ListOf(&rec)
		l.byScope[rec.Key.ID], l.after = list, rec.Key.String()
		if hasFault(list) {
			l.faulty = append(l.faulty, rec.Key.ID+"/")
		}
		if time.Since(began) > limit {
			return false, nil
		}
	}
	slices.Sort(l.faulty)
	l.done = true
	return true, nil
}

// unfinished is the number of items that are known not to be done. A failed listing counts as one.
func (b *Batch) unfinished() int64 {
	n := b.Total() - b.Done + b.List.Remaining()
	if b.List.Failed() {
		n++
	}
	return n
}
