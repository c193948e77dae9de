package writer

import (
	"errors"
	"maps"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memo"
)

// Kind specifies how a transaction is made.
type Kind int

// The kinds of transactions.
const (
	Ordinary Kind = iota
	Bulk          // see boltfile.File.Update
	Frequent      // see boltfile.File.UpdateFrequent
)

// Update is UpdateOnce, repeated after a repair if it meets corruption.
func (w *Writer) Update(kind Kind, fn func(*format.Tx) error, done func()) error {
	if err := w.foldAppendices(); err != nil {
		return err
	}
	next := func(tx *format.Tx) error {
		if err := w.ApplyCounts(tx, w.Memo().Head); err != nil { // before fn, which may remove the items that were counted
			return err
		}
		return fn(tx)
	}
	return w.Repairing(0, func() error {
		defer func() { next = fn }() // the counts may be what is corrupt
		return w.UpdateOnce(kind, next, done)
	})
}

// Touch makes a commit that stores only what every commit does.
func (w *Writer) Touch() error { return w.Update(Bulk, func(*format.Tx) error { return nil }, nil) }

// UpdateOnce makes one transaction of the file. done is as for boltfile.File.Update, and may be nil.
func (w *Writer) UpdateOnce(kind Kind, fn func(*format.Tx) error, done func()) error {
	if w.Config.BeforeCommit != nil {
		if err := w.Config.BeforeCommit(); err != nil {
			return err
		}
	}
	var next format.State
	var machine *clock.Machine
	var rewrites uint32
	notes := w.notes.take()
	w.CountMoves.Begin()
	endMove := sync.OnceFunc(w.CountMoves.End)
	defer endMove()
	err := w.update(kind, func(raw *bolt.Tx) error {
		if next = *w.Stored(); next.Version < w.resumed {
			w.writeFence()
			next.Version = w.resumed
		}
		rewrites = w.rewrites.Load()
		meta, err := format.LoadMeta(checked.Root(raw))
		if err != nil {
			return err
		}
		if err := format.Rewrite(raw, meta, rewrites, w.Census, w.Clock); err != nil {
			return err
		}
		machine = w.putMachine(meta)
		tx := format.NewTx(raw, &next, meta, w.Current().Runs, w.TreeKeys(), w.Clock.Now())
		if err := fn(tx); err != nil {
			return err
		}
		if err := tx.Tree.Index(); err != nil {
			return err
		}
		if !tx.HasKeyCounts { // or a store that commits without a pause could cache nothing
			endMove()
		}
		meta.Set(format.MetaState, next.Encode())
		maps.Copy(meta, notes)
		return meta.Put(raw)
	}, func() {
		w.rewrites.And(^rewrites)
		w.SetStored(next)
		w.savedMachine.Store(machine)
		w.wrote.Store(true)
		w.RememberMemo(new(memo.Memo))
		notes = nil
		if done != nil {
			done()
		}
	})
	w.notes.giveBack(notes)
	if errors.Is(err, format.ErrCensus) {
		w.RewriteNext(format.RewriteCensus) // even if other corruption prevents a repair
	}
	return err
}

func (w *Writer) update(kind Kind, fn func(*bolt.Tx) error, done func()) error {
	if kind == Frequent {
		return w.File.UpdateFrequent(fn, done)
	}
	return w.File.Update(kind == Bulk, fn, done)
}

// RewriteNext has the next commit write parts of the file anew, as for format.Rewrite.
func (w *Writer) RewriteNext(parts uint32) { w.rewrites.Or(parts) }

// HasRewrites reports whether a part of the file waits to be written anew.
func (w *Writer) HasRewrites() bool { return w.rewrites.Load() != 0 }

// HasCommitted reports whether there was a commit since the opening.
func (w *Writer) HasCommitted() bool { return w.wrote.Load() }

// Observe calls commit through Config.Observe.
func (w *Writer) Observe(keys [][]byte, buckets []string, commit func()) {
	if w.Config.Observe == nil {
		commit()
	} else {
		w.Config.Observe(keys, buckets, commit)
	}
}
