package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// A repair rewrites each corrupt bucket from its readable items, and records in the same commit which keys may be missing. It reads
// the whole file, so it runs only after a call has met corruption, or as part of Shrink. It leaves users' buckets alone.

// repairs serialises repairs, and spaces out those that do not help.
type repairs struct {
	sync.Mutex
	notBefore time.Time
	failure   error // of the last attempt

	noticed, examined atomic.Uint64 // the last corrupt page that a read has met, and that repairNoticed has seen
}

func (r *repairs) notice(err error) {
	if !isLocal(err) {
		return
	}
	if p := (pagewalk.Problem{}); errors.As(err, &p) {
		r.noticed.Store(p.Page)
	}
}

// repairNoticed repairs the file if a read has met another corrupt page.
func (db *DB) repairNoticed(ctx context.Context) error {
	page := db.repairs.noticed.Load()
	if db.config.ReadOnly || page == db.repairs.examined.Load() {
		return nil
	}
	err := db.repair(ctx)
	if err == nil || isLocal(err) {
		db.repairs.examined.Store(page)
	}
	return full(err)
}

// isLocal reports whether an error is corruption that has left the file usable.
func isLocal(err error) bool {
	return errors.Is(err, storage.ErrCorrupt) && !boltfile.IsFault(err) && !errors.Is(err, boltfile.ErrUnknown)
}

// update is updateOnce, repeated after a repair if it meets corruption.
func (db *DB) update(bulk bool, now time.Time, fn func(*format.Tx) error, done func()) error {
	kind := commitOrdinary
	if bulk {
		kind = commitBulk
	}
	next := func(tx *format.Tx) error {
		if err := db.applyMemo(tx); err != nil {
			return err
		}
		return fn(tx)
	}
	return db.repairing(0, func() error {
		defer func() { next = fn }() // the counts may be what is corrupt
		return db.updateOnce(kind, now, next, done)
	})
}

// repairing calls try, and once more after a repair if it meets corruption. try must not repair. doubtful is as in rebuild.
func (db *DB) repairing(doubtful uint64, try func() error) error {
	err := try()
	if !isLocal(err) || db.config.ReadOnly || db.config.Scratch || db.usable() != nil { // a snapshot must not hide corruption
		return err
	}
	r := &db.repairs
	r.Lock()
	defer r.Unlock()
	began := time.Now()
	if began.Before(r.notBefore) {
		return errors.Join(err, r.failure)
	}
	r.failure = db.rebuildAll(context.Background(), doubtful)
	if err = try(); isLocal(err) {
		r.notBefore = time.Now().Add(10 * time.Since(began))
		return errors.Join(err, r.failure)
	}
	return err
}

// repair looks for corruption that no write has met yet.
func (db *DB) repair(ctx context.Context) error {
	db.repairs.Lock()
	defer db.repairs.Unlock()
	return db.rebuildAll(ctx, 0)
}

// rebuild is one transaction of a repair.
type rebuild struct {
	db     *DB
	tx     *format.Tx
	pages  *pagewalk.Pages
	levels *levels
	// doubtful is the version up to which a lost item of the tree may have replaced one in memory. It is 0 except during recovery.
	doubtful uint64
	orphans  []uint64 // pages that a corrupt branch may have led to

	runs run.Set // afterwards
	lost format.Losses
}

func (db *DB) rebuildAll(ctx context.Context, doubtful uint64) error {
	if err := db.relinkTables(); err != nil {
		return err
	}
	steps, err := db.survey(ctx)
	if err != nil {
		return err
	}
	if len(steps) == 0 && !db.file.MayLeak() {
		return nil
	}
	var orphans []uint64
	err = db.file.Update(false, func(tx *bolt.Tx) error {
		orphans, _ = db.file.Leaked(tx)
		return boltfile.ErrRollback
	}, nil)
	if err != nil {
		return err
	}
	for _, step := range steps {
		var r *rebuild
		// Not bulk: no reader may see the new bucket without its lost ranges.
		err = errors.Join(err, db.updateOnce(commitOrdinary, db.clock.Now(), func(tx *format.Tx) error {
			l := db.levels.Load()
			r = &rebuild{
				db: db, tx: tx, pages: db.file.Unmapped(tx.Raw), levels: l,
				doubtful: doubtful, orphans: orphans, runs: l.runs, lost: slices.Clone(l.lost),
			}
			if err := step(r); err != nil {
				return err
			}
			tx.Meta.Set(format.MetaLost, r.lost.Encode())
			return nil
		}, func() { db.setLevels(func(l *levels) { l.runs, l.lost = r.runs, r.lost }) }))
	}
	return errors.Join(err, db.freeLeaked())
}

// relinkTables repairs the list of tables, which the survey of their items needs.
func (db *DB) relinkTables() error {
	var linked bool
	err := db.file.View(func(tx *bolt.Tx) error { linked = run.Linked(tx, db.file.Unmapped(tx).Root()); return nil })
	if err != nil || linked {
		return err
	}
	return db.updateOnce(commitOrdinary, db.clock.Now(), func(tx *format.Tx) error {
		orphans, _ := db.file.Leaked(tx.Raw)
		return run.Relink(tx.Raw, db.file.Unmapped(tx.Raw), orphans)
	}, nil)
}

func (db *DB) freeLeaked() error {
	return db.file.Update(true, db.file.FreeLeaked, func() {})
}

// survey returns a step for each corrupt bucket. It holds up no writer.
func (db *DB) survey(ctx context.Context) (steps []func(*rebuild) error, err error) {
	err = db.file.View(func(tx *bolt.Tx) error {
		root := db.file.Unmapped(tx).Root()
		steps = db.surveyValues(tx)
		if b, err := root.Bucket(run.FilterBucket()); err == nil && b.Verify() != nil {
			steps = append(steps, func(r *rebuild) error { return r.auxiliary(run.FilterBucket()) })
		}
		if !treeIsSound(root, db.levels.Load().runs) {
			steps = append(steps, (*rebuild).treeAndIndex)
		}
		for _, in := range db.levels.Load().runs {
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
