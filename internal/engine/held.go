package engine

import (
	"cmp"
	"context"
	"errors"

	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/txn"
	"github.com/idembolt/idem/internal/engine/view/live"
)

// Inspect is Open for reading only, except that it reads a file without the lock if another process keeps that. It then also returns
// the lock-free reader. Such a DB shows everything that was acknowledged before Inspect was called. It may call the function of a View
// again, and its Check is storage.ErrLocked.
func Inspect(ctx context.Context, path string, c Config, session *live.Session) (*DB, *live.Store, error) {
	c.ReadOnly, c.LockTimeout = true, session.LockTimeout(path, c.LockTimeout)
	db, err := Open(ctx, path, c)
	if !errors.Is(err, ErrLocked) || ctx.Err() != nil {
		return db, nil, err
	}
	config := c.writer()
	held, err := session.Open(path, live.Config{Rules: config.Rules, Source: config.Source, Grace: c.Grace})
	if errors.Is(err, live.ErrReplaced) {
		return Inspect(ctx, path, c, session)
	}
	if err != nil {
		return nil, nil, err
	}
	other := otherProcess{store: held, source: backup.Held(held, path, config)}
	return &DB{Manager: txn.NewManager(held.Reader, nil), reader: held.Reader, holder: other, readOnly: true}, held, nil
}

// IsHeld reports whether another process holds the file.
func (db *DB) IsHeld() bool { return db.w == nil }

// otherProcess is the holder of a file that Inspect reads without the lock.
type otherProcess struct {
	store  *live.Store
	source backup.Source
}

func (o otherProcess) get(key []byte, fn func(value, counts []byte) error) error {
	return o.store.Get(key, fn)
}

func (o otherProcess) scan(prefix, after []byte, fn func(key, value, counts []byte) bool) error {
	return o.store.Scan(prefix, after, fn)
}

func (o otherProcess) describe(info *Info) (err error) {
	info.Stat, err = o.store.Stat()
	info.NearLimit = err == nil && boltfile.ProcessLimit().IsNear(info.Stat.Size())
	info.Wide, info.Tolerated = err == nil && info.Stat.Mode().Perm()&0o077 != 0, cmp.Or(o.store.Tolerated, info.Tolerated)
	return err
}

func (otherProcess) expire(context.Context, int) (int, error) { return 0, storage.ErrReadOnly }

func (otherProcess) check(context.Context, recovery.Checker) (recovery.Checked, error) {
	return recovery.Checked{}, storage.ErrLocked
}

func (o otherProcess) backupSource() backup.Source { return o.source }

func (o otherProcess) close() error { return o.store.Close() }
