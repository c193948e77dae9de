// Package recovery examines a file that may be corrupt. Check reports what is wrong, Repair rewrites it in place, and Salvage copies
// what is readable to a new store.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/writer"
)

// Area is what a finding of Check is about.
type Area int

// The areas that Check looks at, in this order.
const (
	AreaPages Area = iota + 1
	AreaItems
	AreaIndex
	AreaRuns
	AreaTotals
)

// Checker is told what Check finds.
type Checker struct {
	// Report is told of everything that is wrong. key may be nil.
	Report func(area Area, key []byte, problem error)
	// Item is called for every item that there is, expired or not, in the order of their keys. It returns what is wrong
	// with the value, if anything.
	Item func(key, value []byte) error
}

// Checked is how much Check has looked at.
type Checked struct{ Pages, IndexEntries int }

// Check reads the whole file. If pages are damaged it looks at nothing else, for what could be read would tell nothing. All of
// it is done in one read transaction: the store can be used meanwhile, but the file grows by what is written. The error says
// why the check could not be made.
func Check(ctx context.Context, db *writer.Writer, to Checker) (c Checked, err error) {
	if err := db.Health.Enter(ctx); err != nil {
		return c, err
	}
	defer db.Health.Leave()
	defer db.File.KeepSize()()
	for {
		l := db.Current()
		memory := l.AllInMemory()
		err := db.ViewTx(l, func(tx *bolt.Tx) error {
			damaged := false
			if c.Pages, err = db.File.CheckPages(tx, func(problem error) {
				damaged = true
				to.Report(AreaPages, nil, problem)
			}); err != nil || damaged {
				return err
			}
			k := &check{Checker: to, ctx: ctx, tx: tx, file: db.File}
			if err := k.items(l, memory); err != nil {
				return err
			}
			s, err := surveyOpen(ctx, db.File.Unmapped(tx))
			if errors.Is(err, storage.ErrCorrupt) {
				to.Report(AreaTotals, nil, err)
				return nil
			} else if err != nil {
				return err
			}
			c.IndexEntries, err = s.index.entries, k.tree(s, l)
			k.tables(s)
			k.values(s)
			return cmp.Or(err, ctx.Err())
		})
		if errors.Is(err, run.ErrGone) {
			to.Report(AreaRuns, nil, err)
			return c, nil
		}
		if !errors.Is(err, view.ErrMoved) {
			return c, db.Health.ReadError(err)
		}
	}
}

// check is a Check under way.
type check struct {
	Checker
	ctx  context.Context
	tx   *bolt.Tx
	file *boltfile.File
	read int // bytes, since the memory of their pages was released
}

// goOn returns an error when the check is to end. read is how many bytes it has read since the last call.
func (k *check) goOn(read int) error {
	if k.read += read; k.read > 2<<20 {
		k.file.Release(checked.Root(k.tx))
		k.read = 0
	}
	return k.ctx.Err()
}

// tree names the items and entries in which the tree, its index and its totals differ, if the survey has found that they do.
func (k *check) tree(found *survey, l *view.View) error {
	s := found.state
	if found.treeMatches() && len(found.tree().flaws) == 0 && found.tree().version <= s.Version {
		return nil
	}
	items, expiry := k.tx.Bucket(format.BucketTree), k.tx.Bucket(format.BucketExpiry)
	var sum format.Tally
	err := items.ForEach(func(key, value []byte) error {
		if len(value) != item.HeadBytes {
			sum = sum.Plus(format.Tally{Items: 1, Bytes: int64(len(value))})
		}
		if !item.IsWhole(key, value) {
			return k.goOn(len(value)) // which items has told
		}
		if v := item.Version(value); v > s.Version {
			k.Report(AreaTotals, key, fmt.Errorf("its version %d is above the store's highest, %d", v, s.Version))
		}
		if expiry.Get(format.Due{At: item.Expires(value), Key: key}.Encode()) == nil && !l.InLog(key) { // format 1 flushes the index last
			k.Report(AreaIndex, key, errors.New("it has no entry and would never expire"))
		}
		return k.goOn(len(value))
	})
	if err != nil {
		return err
	}
	if sum != (format.Tally{Items: s.Items, Bytes: s.Bytes}) {
		k.Report(AreaTotals, nil, fmt.Errorf("%d records of %d bytes, but %d of %d are recorded", sum.Items, sum.Bytes, s.Items, s.Bytes))
	}
	return expiry.ForEach(func(entry, _ []byte) error {
		d, err := format.DecodeDue(entry)
		if err != nil {
			k.Report(AreaIndex, nil, err)
			return k.goOn(len(entry))
		}
		if value := items.Get(d.Key); value == nil || item.Expires(value) != d.At {
			k.Report(AreaIndex, d.Key, fmt.Errorf("an entry for %s points at nothing", clock.FromMicros(d.At)))
		}
		return k.goOn(len(entry))
	})
}

// tables reports where the tables differ from their descriptors, filters and hashes.
func (k *check) tables(s *survey) {
	for _, p := range s.tables() {
		if p.table != nil && !p.table.HasFilter(s.pages.Root()) {
			k.Report(AreaRuns, nil, fmt.Errorf("the filter of %s is damaged, which slows reads; idemctl compact repairs it", p.name))
		}
		if p.table != nil && p.hasWrongHashes(s.pages.Root()) {
			k.Report(AreaRuns, nil, fmt.Errorf("the key hashes of %s are corrupt; idemctl compact repairs them", p.name))
		}
		for _, f := range p.flaws {
			k.Report(AreaRuns, f.only.Key, fmt.Errorf("%s: %w", p.name, f.err))
		}
	}
}

// items shows all items to the caller.
func (k *check) items(l *view.View, memory []memtable.Item) error {
	root := checked.Root(k.tx)
	m := l.Merge(root, nil, nil, memory)
	for {
		key, value := m.Next()
		if key == nil {
			if errors.Is(m.Err(), storage.ErrCorrupt) {
				k.Report(AreaItems, nil, m.Err())
				return nil
			}
			return m.Err()
		}
		if format.IsTombstone(key, value) {
			continue
		}
		root.WillRead(value)
		if problem := k.Item(key, value); problem != nil {
			k.Report(AreaItems, key, problem)
		}
		if err := k.goOn(len(value)); err != nil {
			return err
		}
	}
}
