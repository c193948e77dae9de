package recovery

import (
	"context"
	"errors"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/writer"
)

// A repair rewrites each corrupt bucket from its readable items, and records in the same commit which keys may be missing. It reads
// the whole file, so it runs only after a call has met corruption, or as part of Shrink. It leaves users' buckets alone.

// rebuild is one transaction of a repair.
type rebuild struct {
	db     *writer.Writer
	tx     *format.Tx
	pages  *pagewalk.Pages
	levels *view.View
	// doubtful is the version up to which a lost item of the tree may have replaced one in memory. It is 0 except during recovery.
	doubtful uint64
	orphans  []uint64 // pages that a corrupt branch may have led to

	runs run.Set // afterwards
	lost format.Losses
}

// Repair implements writer.Config.Repair.
func Repair(ctx context.Context, db *writer.Writer, doubtful uint64) error {
	if err := relinkTables(db); err != nil {
		return err
	}
	steps, err := survey(ctx, db)
	if err != nil {
		return err
	}
	if len(steps) == 0 && !db.File.MayLeak() {
		return nil
	}
	var orphans []uint64
	err = db.File.Update(false, func(tx *bolt.Tx) error {
		orphans, _ = db.File.Leaked(tx)
		return boltfile.ErrRollback
	}, nil)
	if err != nil {
		return err
	}
	for _, step := range steps {
		var r *rebuild
		// Not bulk: no reader may see the new bucket without its lost ranges.
		err = errors.Join(err, db.UpdateOnce(writer.Ordinary, func(tx *format.Tx) error {
			l := db.Current()
			r = &rebuild{
				db: db, tx: tx, pages: db.File.Unmapped(tx.Raw), levels: l,
				doubtful: doubtful, orphans: orphans, runs: l.Runs, lost: slices.Clone(l.Lost),
			}
			if err := step(r); err != nil {
				return err
			}
			tx.Meta.Set(format.MetaLost, r.lost.Encode())
			return nil
		}, func() { db.Change(func(l *view.View) { l.Runs, l.Lost = r.runs, r.lost }) }))
	}
	return errors.Join(err, freeLeaked(db))
}

// relinkTables repairs the list of tables, which the survey of their items needs.
func relinkTables(db *writer.Writer) error {
	var linked bool
	err := db.File.View(func(tx *bolt.Tx) error { linked = run.Linked(tx, db.File.Unmapped(tx).Root()); return nil })
	if err != nil || linked {
		return err
	}
	return db.UpdateOnce(writer.Ordinary, func(tx *format.Tx) error {
		orphans, _ := db.File.Leaked(tx.Raw)
		return run.Relink(tx.Raw, db.File.Unmapped(tx.Raw), orphans)
	}, nil)
}

func freeLeaked(db *writer.Writer) error {
	return db.File.Update(true, db.File.FreeLeaked, func() {})
}

// survey returns a step for each corrupt bucket. It holds up no writer.
func survey(ctx context.Context, db *writer.Writer) (steps []func(*rebuild) error, err error) {
	err = db.File.View(func(tx *bolt.Tx) error {
		root := db.File.Unmapped(tx).Root()
		steps = surveyValues(db, tx)
		if b, err := root.Bucket(run.FilterBucket()); err == nil && b.Verify() != nil {
			steps = append(steps, func(r *rebuild) error { return r.auxiliary(run.FilterBucket()) })
		}
		if !treeIsSound(root, db.Current().Runs) {
			steps = append(steps, (*rebuild).treeAndIndex)
		}
		for _, in := range db.Current().Runs {
			for _, t := range in.Tables {
				if err := ctx.Err(); err != nil {
					return err
				}
				if b, err := t.Below(root); err == nil && (!t.HasFilter(root) || countWhole(b) != t.Items) {
					steps = append(steps, func(r *rebuild) error { return r.table(t) })
				}
			}
		}
		return nil
	})
	return steps, err
}

// auxiliary rebuilds a bucket whose missing entries change no answer.
func (r *rebuild) auxiliary(name []byte) error {
	b, err := r.pages.Root().Bucket(name)
	if err != nil {
		return err
	}
	var items []pagewalk.Item
	b.Walk(nil, func(it pagewalk.Item) bool { items = append(items, it); return true }, func(pagewalk.Damage) bool { return true })
	return r.replace(name, items)
}

// replace gives a top-level bucket new pages and content.
func (r *rebuild) replace(name []byte, sorted []pagewalk.Item) error {
	b, err := checked.Replace(r.tx.Raw, name)
	if err != nil {
		return err
	}
	b.FillPercent = format.IndexFill
	for _, it := range sorted {
		if err := b.Put(it.Key, it.Value); err != nil {
			return err
		}
	}
	return nil
}
