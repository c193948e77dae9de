package idem

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine"
)

// keptFile is the opening that BoltConfig.KeepOpen preserves between calls.
type keptFile struct {
	enabled atomic.Bool                 // until Close
	timeout atomic.Pointer[LockedError] // of the last opening that waited in vain

	turn   chan struct{} // holds a value during a call, and guards the fields below
	file   *BoltStore    // or nil
	sharer engine.Sharer
	wrote  bool
}

func (k *keptFile) drop() {
	k.sharer.Drop()
	k.file = nil
}

// take gives up the opening. If that is idle and can serve as an ordinary one, take returns it locked.
func (k *keptFile) take() (file *BoltStore) {
	select {
	case k.turn <- struct{}{}:
		defer func() { k.drop(); <-k.turn }()
		if k.sharer.Unshare() {
			file, k.file = k.file, nil
		}
	default:
	}
	return file
}

// access describes a call.
type access struct {
	readOnly bool   // its function may run twice
	key      []byte // the only one that it reads, or nil
}

// call runs fn on the file, and returns when what fn has read or written is durable.
func (t *TransientStore) call(ctx context.Context, a access, fn func(*BoltStore) error) error {
	if kept, err := t.takeTurn(ctx); err != nil {
		return err
	} else if !kept {
		return t.with(ctx, a.readOnly, fn)
	}
	var sync func() error
	err := func() error {
		defer func() { <-t.kept.turn }()
		err := t.withKept(ctx, a, fn)
		sync = t.kept.sharer.Pending(a.key)
		return err
	}()
	if failed := sync(); failed != nil {
		// The kernel may have dropped the batch, so nothing must be appended behind it. An ordinary opening flushes the journal.
		_ = t.with(context.WithoutCancel(ctx), false, func(*BoltStore) error { return nil })
		return errors.Unwrap(failed)
	}
	return err
}

// takeTurn waits for the other goroutines. It reports false, without the turn, if no opening is kept.
func (t *TransientStore) takeTurn(ctx context.Context) (bool, error) {
	k := &t.kept
	if !k.enabled.Load() {
		return false, nil
	}
	select {
	case k.turn <- struct{}{}:
	default:
		if err := t.awaitTurn(ctx); err != nil {
			return false, err
		}
	}
	if !k.enabled.Load() {
		<-k.turn
		return false, nil
	}
	return true, nil
}

// awaitTurn takes the turn after another goroutine. It fails if that one has waited in vain for as long, or timeouts would add up.
func (t *TransientStore) awaitTurn(ctx context.Context) error {
	k := &t.kept
	began, before := time.Now(), k.timeout.Load()
	select {
	case k.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	if locked := k.timeout.Load(); locked != before && time.Since(began) >= t.config.LockTimeout {
		<-k.turn
		return locked
	}
	return nil
}

// withKept runs fn on the kept opening, or on a new one if that is outdated. The caller has the turn.
func (t *TransientStore) withKept(ctx context.Context, a access, fn func(*BoltStore) error) (err error) {
	k := &t.kept
	if a.readOnly && k.sharer.Peek(a.key, func() { err = fn(k.file) }) {
		return withoutPoison(err)
	}
	if !k.sharer.Relock() {
		if err := t.reopen(ctx, a.readOnly); err != nil {
			return err
		}
	}
	k.wrote = k.wrote || !a.readOnly && !t.config.ReadOnly
	defer func() {
		t.lapsed.Add(k.file.TakeUnresolved()...)
		if failed := k.sharer.Unlock(); failed != nil {
			err = failed
		}
	}()
	return withoutPoison(withExpiry(ctx, fn)(k.file))
}

// tryWritable makes the first opening a writable one if the file is free, because even a replay saves its counts. It does not
// join a shared journal, which would then outlast its writers. No other call may be in progress.
func (t *TransientStore) tryWritable(ctx context.Context) {
	if t.config.ReadOnly || ctx.Err() != nil || engine.HasSharedLog(t.path) {
		return
	}
	noWait, cancel := context.WithCancel(ctx)
	cancel()
	k := &t.kept
	file, err := openBoltStore(noWait, t.path, t.config, &t.events, &k.sharer)
	if err != nil {
		return // the first read opens the file, or reports why it cannot
	}
	k.file, k.wrote = file, engine.HasSharedLog(t.path) // it has joined one that was begun meanwhile
	t.adoptClock(file.db.Clock())
	t.lapsed.Add(file.TakeUnresolved()...)
	if k.sharer.Unlock() != nil {
		k.drop()
	}
}

// reopen waits in line for the file, and replaces the kept opening unless that is still usable.
func (t *TransientStore) reopen(ctx context.Context, readOnly bool) error {
	k, c := &t.kept, t.config
	c.ReadOnly = c.ReadOnly || readOnly
	file, err := openBoltStore(ctx, t.path, c, &t.events, &k.sharer)
	if err == nil && k.file != nil && file.db == k.file.db {
		return nil
	}
	if err = openingError(ctx, t.path, err); err != nil {
		k.drop()
		if locked := (*LockedError)(nil); errors.As(err, &locked) && ctx.Err() == nil {
			k.timeout.Store(locked)
		}
		return err
	}
	k.file = file
	t.adoptClock(file.db.Clock())
	return nil
}

// Close ends BoltConfig.KeepOpen: it saves the counts of events, removes the journal unless another process still writes to it, and
// closes the file. If the file is locked, the journal is left to the next writer. Later calls open the file each time.
func (t *TransientStore) Close() (err error) {
	k := &t.kept
	ctx, cancel := context.WithTimeout(context.Background(), closingTime) // counts are not worth a long wait
	defer cancel()
	if k.enabled.Swap(false) {
		k.turn <- struct{}{}
		defer func() { k.drop(); <-k.turn }()
		leave := func(s *BoltStore) error { return s.err(k.sharer.Leave()) }
		switch {
		case k.wrote && engine.HasSharedLog(t.path):
			err = t.withKept(context.Background(), access{}, leave)
		case t.events.Pending() && !t.config.ReadOnly:
			_ = t.withKept(ctx, access{}, leave) // counts are best effort
		}
	} else {
		_ = t.Flush(ctx)
	}
	if errors.Is(err, ErrLocked) {
		return nil
	}
	return err
}
