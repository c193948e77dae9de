package merge

import (
	"cmp"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/writer"
)

const (
	// routeAfter is how long a service runs before it builds a routing filter. A program that ends
	// sooner is faster with the filters of the tables.
	routeAfter = 100 * time.Millisecond
	// A step of the router ends after routedItems, or after it has read the items of readTables.
	routedItems = 128 << 10
	readTables  = 8
)

// router keeps the keys of all runs in one run.RoutingFilter. Lookups are correct however far it has
// come, because each run names the filter that has its keys, if there is one.
type router struct {
	m      *Merger
	filter *run.RoutingFilter // nil before the first table
}

// step adds some tables to the filter, and reports whether there were any.
func (r *router) step() (worked bool, err error) {
	runs := r.m.w.Current().Runs
	if len(runs) == 0 {
		r.filter = nil
		return false, nil
	}
	if r.filter == nil || r.filter.IsOversized(runs) {
		r.filter = run.NewRoutingFilter(runs)
	}
	items, unsaved := 0, make(map[*run.Table]run.Hashes)
	for t := range runs.Unrouted(r.filter) {
		if !r.filter.HasRoom(t) {
			r.filter = run.NewRoutingFilter(runs)
			return true, nil
		}
		hashes, stored, err := r.hashesOf(t)
		switch {
		case boltfile.IsFault(err):
			return false, err
		case err != nil: // reads and Check report corruption, and a repair replaces the table
			r.filter.Skip(t)
		default:
			r.filter.Add(t, hashes)
		}
		if err == nil && !stored {
			unsaved[t] = hashes
		}
		if items += t.Items; items >= routedItems || len(unsaved) == readTables {
			break
		}
	}
	// The step of a concurrent merge publishes the runs as it found them, without later routes.
	if items == 0 && slices.Equal(runs, runs.RoutedBy(r.filter)) {
		return false, nil
	}
	r.m.w.Change(func(l *view.View) { l.Runs = l.Runs.RoutedBy(r.filter) })
	return true, r.save(unsaved)
}

// hashesOf reads the items of a table if its hashes are missing or corrupt.
func (r *router) hashesOf(t *run.Table) (hashes run.Hashes, stored bool, err error) {
	err = r.m.w.File.Read(func(root pagewalk.Bucket) (err error) {
		if hashes, _ = t.StoredHashes(root); hashes != nil {
			stored = true
			return nil
		}
		root.Remember()
		hashes, err = t.HashItems(root)
		return err
	})
	return hashes, stored, err
}

// save stores hashes if there is space, so that the items of a table are read only once.
func (r *router) save(unsaved map[*run.Table]run.Hashes) error {
	if len(unsaved) == 0 || r.m.IsShort() {
		return nil
	}
	return boltfile.UnlessNoSpace(r.m.w.Update(writer.Bulk, func(tx *format.Tx) (err error) {
		if err := r.m.w.File.Reserve(tx.Raw, littleToMerge/8); err != nil {
			return err
		}
		for t, hashes := range unsaved {
			if t.Exists(tx.Root) { // a merge may have taken it
				err = cmp.Or(err, t.SaveHashes(tx.Raw, hashes))
			}
		}
		return err
	}, nil))
}
