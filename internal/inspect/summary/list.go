package summary

import (
	"context"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/platform/proc"
)

// Watch makes the batch count an open item of its list as not started if Add does not meet it, as
// after resolve --retry. It must precede the first Add. A caller that then fails to add all records
// of the scope must call it again with nil.
func (b *Batch) Watch(list *worklist.Stored) { b.watched = list.Watch() }

// ReadList sets the List of a batch whose keys have been counted. The counts stand without it.
func (b *Batch) ReadList(ctx context.Context, store idem.Store) {
	b.setList(idem.Internal.ReadList(ctx, store, b.Scope))
}

func (b *Batch) setList(stored *worklist.Stored) { b.List = stored.Current(&b.Keys, b.watched) }

// isRunning reports whether the call that stored the list is alive on this machine.
func isRunning(l *worklist.Stored) bool {
	id, err := proc.ParseID(l.Process)
	return err == nil && id.Liveness() == proc.Alive
}

// Lists holds the lists of all scopes of idemctl each, which decide the rank of a batch. The zero value has read none.
type Lists struct {
	byScope map[string]*worklist.Stored // nil for a scope without a readable list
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
		l.byScope[rec.Key.ID], l.after = idem.Internal.ListOf(&rec), rec.Key.String()
		if time.Since(began) > limit {
			return false, nil
		}
	}
	l.done = true
	return true, nil
}

// unfinished is the number of items that are known not to be done.
func (b *Batch) unfinished() int64 { return b.Total() - b.Done + b.List.Remaining() }
