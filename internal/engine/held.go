package engine

import (
	"context"
	"errors"

	"github.com/idembolt/idem/internal/engine/batch"
	"github.com/idembolt/idem/internal/engine/merge"
	"github.com/idembolt/idem/internal/engine/txn"
	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/engine/writer"
)

// Inspect is Open for reading only, except that it reads a file without the lock if another process keeps that. Such a DB shows
// everything that was acknowledged before Inspect was called. It may call the function of a View again,
// and its Check is storage.ErrLocked.
func Inspect(ctx context.Context, path string, c Config, session *live.Session) (*DB, error) {
	c.ReadOnly, c.LockTimeout = true, session.LockTimeout(path, c.LockTimeout)
	db, err := Open(ctx, path, c)
	if !errors.Is(err, ErrLocked) || ctx.Err() != nil {
		return db, err
	}
	w := &writer.Writer{Path: path, Config: c.writer()} // it has no file, and rejects writes like any reader
	held, err := session.Open(path, live.Config{Rules: w.Config.Rules, Source: w.Config.Source, Grace: c.Grace})
	if errors.Is(err, live.ErrReplaced) {
		return Inspect(ctx, path, c, session)
	}
	if err != nil {
		return nil, err
	}
	w.Reader = held.Reader
	db = &DB{Manager: txn.NewManager(w.Reader, nil), w: w, held: held, merger: merge.New(w), tolerated: held.Tolerated}
	db.pipeline = newPipeline(w, db.merger, batch.Limits{}, *w.Stored())
	db.pipeline.role = direct{db.pipeline}
	return db, nil
}

// Held returns the lock-free reader of a file that another process holds, or nil if this DB has the lock.
func (db *DB) Held() *live.Store { return db.held }
