package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/txn"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/engine/writer"
)

// ErrLocked is returned by Open when other processes have kept the file for too long.
var ErrLocked = boltfile.ErrLocked

// Open opens the store at an absolute path, and creates it if there is nothing. What an earlier holder has left in the log
// is in the file afterwards, or, for a reader, on a full disk and for a file of an earlier format, in memory.
//
// Errors are those of boltfile.Open, and ErrJournal if the log beside the file is missing or does not continue it. In all of
// these cases file and log are left as they were.
func Open(ctx context.Context, path string, c Config) (*DB, error) {
	w, found, err := writer.Open(ctx, path, c.writer())
	if errors.Is(err, writer.ErrKept) {
		if kept := c.Sharer.kept; kept.resume() {
			return kept.db, nil
		}
		return Open(ctx, path, c)
	}
	if err != nil {
		return nil, err
	}
	holds := !c.ReadOnly && !c.Visitor
	if holds {
		w.File.Announce(c.Owner, w.Clock.Started())
	}
	db := &DB{w: w, merger: merge.New(w), hooks: c.Hooks, tolerated: found.Tolerated}
	db.space.turn = make(chan struct{}, 1)
	if db.Manager = txn.NewManager(w.Reader, db.writeDirect); c.ReadOnly {
		db.Manager = txn.NewManager(w.Reader, nil)
	}
	db.pipeline = newPipeline(w, db.merger, batch.Limits{MaxItems: c.MaxItems, MaxBytes: c.MaxBytes}, found.Newest)
	db.pipeline.txs, db.pipeline.role = db.Manager, c.role(db)
	if err := db.pipeline.role.start(found); err != nil {
		return nil, boltfile.Explain(errors.Join(err, db.abandon()))
	}
	if holds && w.Clock.OnProbation() {
		db.probation = time.AfterFunc(c.Grace.Probation, db.becomeService)
	}
	return db, nil
}

func (c *Config) role(db *DB) role {
	switch {
	case c.Sharer != nil:
		return &sharing{direct: direct{db.pipeline}, db: db, sharer: c.Sharer, eager: c.Hooks.LogAfter < 0, now: c.Hooks.wall}
	case c.Visitor || c.ReadOnly:
		return direct{db.pipeline}
	}
	return &service{db.pipeline, cmp.Or(c.Hooks.LogAfter, logAfter)}
}

func (c *Config) writer() writer.Config {
	w := writer.Config{
		Rules:       view.Rules{Keep: c.Keep, Punctual: c.Punctual, Check: c.Check, Counter: c.Counter},
		LockTimeout: c.LockTimeout, Grace: c.Grace, Secret: c.Secret,
		ReadOnly: c.ReadOnly, Visitor: c.Visitor, RequirePrivate: c.RequirePrivate, GiveUpLog: c.GiveUpLog,
		Observe: c.Observe, Unresolved: c.Unresolved, Lapsed: c.Lapsed,
		Log:    wal.Config{SegmentBytes: c.SegmentBytes, Shared: c.Sharer != nil, Disk: c.Hooks.Disk},
		Kept:   c.Sharer.reusable(c.ReadOnly),
		Source: c.Hooks.source(), Tap: c.Hooks.Tap, Commit: c.Hooks.Commit, Pages: c.Hooks.Pages,
	}
	if c.Sharer != nil {
		w.Log.SegmentBytes = min(c.SegmentBytes, sharedSegmentBytes)
	}
	if !c.ReadOnly {
		w.Repair = recovery.Repair
	}
	if observe, visible := c.Observe, c.Hooks.Visible; observe != nil && visible != nil {
		w.Observe = func(keys [][]byte, buckets []string, commit func()) {
			observe(keys, buckets, func() { commit(); visible() })
		}
	}
	return w
}

// Close waits for calls under way, writes what is left to write, and releases the file. What it leaves is one ordinary bbolt
// file, unless there is no space for it, it keeps an earlier format or an outcome is unknown: then the log stays, and the next
// opening goes on from it. A second Close waits for the first and returns nil.
func (db *DB) Close() error {
	db.closing.Lock()
	defer db.closing.Unlock()
	if db.closed {
		return nil
	}
	db.closed = true
	if db.probation != nil {
		db.probation.Stop()
	}
	w, p := db.w, db.pipeline
	if w.Health.Close(); db.held != nil {
		return db.held.Close()
	}
	err := p.drain()
	db.merger.Stop()
	if w.Health.Usable() == nil {
		err = errors.Join(err, w.SaveClock())
	}
	w.Clock.Stop()
	flushed := p.flushLog()
	err = errors.Join(err, p.closeLog())
	if w.Health.Usable() == nil {
		flushed = p.role.finish(flushed)
	}
	return boltfile.Explain(errors.Join(err, boltfile.UnlessNoSpace(flushed), w.File.Close())) // every record is durable without the flush
}

// abandon releases the file without writing anything. It needs no lock.
func (db *DB) abandon() error { return errors.Join(db.w.File.GiveUp(), db.pipeline.closeLog()) }
