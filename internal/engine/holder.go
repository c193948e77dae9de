package engine

import (
	"cmp"
	"context"

	"github.com/idembolt/idem/internal/engine/backup"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/storage"
)

// holder implements the read calls of DB, depending on whether this process or another one has
// locked the file. Except for check, snapshot and close, the caller has called Health.Enter.
type holder interface {
	get(key []byte, fn func(value, counts []byte) error) error
	scan(prefix, after []byte, fn func(key, value, counts []byte) bool) error
	// describe adds to an Info the facts that the file does not store.
	describe(info *Info) error
	expire(ctx context.Context, limit int) (removed int, err error)
	check(ctx context.Context, to recovery.Checker) (recovery.Checked, error)
	backupSource() backup.Source
	close() error
}

// thisProcess is the holder of a file that Open has locked.
type thisProcess struct {
	db        *DB
	aroundGet func(next func() error) error // see Hooks.Read
	tolerated error                         // harmless corruption that the opening found
}

func (t *thisProcess) get(key []byte, fn func(value, counts []byte) error) error {
	r := t.db.reader
	if t.aroundGet != nil {
		return r.Health.ReadError(t.aroundGet(func() error { return r.Get(key, fn) }))
	}
	return r.Health.ReadError(r.Get(key, fn))
}

func (t *thisProcess) scan(prefix, after []byte, fn func(key, value, counts []byte) bool) error {
	r := t.db.reader
	return r.Health.ReadError(r.Scan(prefix, after, fn))
}

func (t *thisProcess) describe(info *Info) (err error) {
	w := t.db.w
	if reason, noted := w.Noted(format.MetaNoLog); noted {
		info.NoLog = string(reason)
	}
	info.Stat, err = w.File.Stat()
	info.NearLimit = err == nil && w.File.Limit().IsNear(info.Stat.Size())
	info.Wide, info.Tolerated = w.File.IsWide(), cmp.Or(t.tolerated, info.Tolerated, w.File.CorruptAtOpening())
	return err
}

func (t *thisProcess) check(ctx context.Context, to recovery.Checker) (recovery.Checked, error) {
	return recovery.Check(ctx, t.db.w, to)
}

// enterWrite is Health.Enter for a call that changes the store.
func (db *DB) enterWrite(ctx context.Context) error {
	err := db.reader.Health.Enter(ctx)
	if err == nil && db.readOnly {
		db.reader.Health.Leave()
		return storage.ErrReadOnly
	}
	return err
}
