package idem

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/backlog"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/platform/procid"
)

var (
	_ Store          = (*TransientStore)(nil)
	_ Liveness       = (*TransientStore)(nil)
	_ Clock          = (*TransientStore)(nil)
	_ SecretKeeper   = (*TransientStore)(nil)
	_ EventRecorder  = (*TransientStore)(nil)
	_ VersionSkipper = (*TransientStore)(nil)
)

// TransientStore works on a bbolt file without holding it: the file is locked for one
// operation at a time, so many processes can share it while their guarded functions run.
// Writes also remove expired records, so the file needs no janitor.
//
// By default every call opens and closes the file. With BoltConfig.KeepOpen, reads need
// no lock, finished records are cached, and busy writers share a journal, which the last
// of them removes in Close. A read sees every change that was acknowledged before it began.
// If another program removes or replaces the file, Get notices that within a millisecond,
// and every other call immediately.
//
// Nobody holds the file's lock while a function runs, so claims carry the
// identity of the process (boot, process id, start time) instead. Where another
// process cannot look that up, the lease decides. On Linux a lease lasts as long as
// it says even if the clock is set, and calls get the file in the order in which they
// came; see docs/failure-model.md.
//
// It is safe for concurrent use.
type TransientStore struct {
	path   string
	config BoltConfig
	self   string
	secret []byte
	events eventCounts
	lapsed backlog.Queue[Record]
	clock  atomic.Pointer[clock.Clock] // of the opening that was furthest ahead: time never goes back
	last   atomic.Pointer[clock.Clock] // of the last opening, which knows best what others have seen
	kept   keptFile
}

// OpenTransient prepares to work on the file at path and creates it if there is
// none. Errors and waiting are those of OpenBoltStore, of which every call of
// the store may return any. Without BoltConfig.KeepOpen, Close only saves the counts of events.
func OpenTransient(ctx context.Context, path string, c BoltConfig) (*TransientStore, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	c.Visitor = true
	t := &TransientStore{path: path, config: c, self: procid.Self().String()}
	if c.KeepOpen && engine.CanShare {
		if t.path, err = filepath.Abs(path); err != nil {
			return nil, err
		}
		t.kept.turn = make(chan struct{}, 1)
		t.kept.enabled.Store(true)
		t.kept.sharer.KeepPages = c.CacheBytes > 0
		t.tryWritable(ctx)
	}
	readSecret := func(s *BoltStore) error { t.secret = s.Secret(); return nil }
	err = t.call(ctx, access{readOnly: true}, readSecret)
	if errors.Is(err, fs.ErrNotExist) && !c.ReadOnly {
		err = t.call(ctx, access{}, readSecret)
	}
	if err != nil {
		t.kept.drop()
		return nil, err
	}
	if t.kept.sharer.NeedsRecovery() && !c.ReadOnly {
		ctx, cancel := context.WithTimeout(ctx, closingTime)
		defer cancel()
		_ = t.call(ctx, access{}, readSecret) // reads work without it
	}
	return t, nil
}

func (t *TransientStore) open(ctx context.Context, readOnly bool) (*BoltStore, error) {
	c := t.config
	c.ReadOnly, c.CacheBytes = c.ReadOnly || readOnly, -1
	return OpenBoltStore(ctx, t.path, c)
}

// with opens the file for one call of fn.
func (t *TransientStore) with(ctx context.Context, readOnly bool, fn func(*BoltStore) error) error {
	file, err := t.open(ctx, readOnly)
	if err != nil {
		return err
	}
	t.adoptClock(file.db.Clock())
	if !readOnly {
		t.events.moveTo(file.events)
	}
	return t.finish(ctx, file, fn)
}

// finish runs fn on the file and closes it.
func (t *TransientStore) finish(ctx context.Context, file *BoltStore, fn func(*BoltStore) error) error {
	err := runAndClose(file, withExpiry(ctx, fn))
	t.lapsed.Add(file.TakeUnresolved()...)
	return withoutPoison(err)
}

func withoutPoison(err error) error {
	if poisoned := (*PoisonedError)(nil); errors.As(err, &poisoned) {
		return poisoned.Cause // it was this opening's; the next call reads the truth
	}
	return err
}

// runAndClose closes the file also if fn panics: nobody else could use it any more.
func runAndClose(file *BoltStore, fn func(*BoltStore) error) (err error) {
	defer func() {
		if closeErr := file.Close(); err == nil {
			err = closeErr
		}
	}()
	return fn(file)
}

// Use runs fn on the file, which stays open until fn returns. Several operations then
// cost one opening. Everybody else who uses the file waits meanwhile: fn must be brief,
// and must not call the TransientStore itself.
func (t *TransientStore) Use(ctx context.Context, fn func(*BoltStore) error) error {
	if file := t.kept.take(); file != nil {
		return t.finish(ctx, file, fn)
	}
	return t.with(ctx, false, fn)
}

// adoptClock takes over what an opening knows of the time. A file that is far behind this process was reset or replaced.
func (t *TransientStore) adoptClock(c *clock.Clock) {
	t.last.Store(c)
	for old := t.clock.Load(); old == nil || c.Now().After(old.Now()) || old.Now().Sub(c.Now()) > clock.Tolerance; old = t.clock.Load() {
		if t.clock.CompareAndSwap(old, c) {
			return
		}
	}
}

// Flush writes counts of events that no other call has taken along. It costs
// at most one commit if there are any.
func (t *TransientStore) Flush(ctx context.Context) error {
	if !t.events.Pending() {
		return nil
	}
	return t.call(ctx, access{}, (*BoltStore).saveCounts)
}

// Now returns the store's time, as another process that opened the file now would see it. See Clock.
func (t *TransientStore) Now() time.Time {
	now, resumed := t.clock.Load().Now(), t.last.Load().Resumed()
	if resumed.After(now) {
		return resumed
	}
	return now
}

// Secret returns the secret that fingerprints in this file are keyed with.
func (t *TransientStore) Secret() []byte { return bytes.Clone(t.secret) }

// Owner returns the identity of this process. See Liveness.
func (t *TransientStore) Owner() string { return t.self }

// Alive reports whether an owner may still be at work. A process that kept the
// file open is not, or this one could not have read its record. See Liveness.
func (t *TransientStore) Alive(owner string) bool { return ownerAlive(owner, t.self) }

// LeaseRuns goes by the time of the last opening: of a step of the wall clock since
// then it is not known how much of it has passed. See LeaseJudge.
func (t *TransientStore) LeaseRuns(rec Record) bool { return leaseRunsBy(t.last.Load(), &rec) }

// SkipVersions makes every version that is given from now on higher than above. See BoltStore.SkipVersions.
func (t *TransientStore) SkipVersions(ctx context.Context, above uint64) error {
	return t.with(ctx, false, func(s *BoltStore) error { return s.SkipVersions(ctx, above) })
}

// RecordEvent counts the event; the counts join a later write. See Flush.
func (t *TransientStore) RecordEvent(e Event) { t.events.record(e, t.clock.Load().Now()) }

// TakeUnresolved implements ExpiryReporter.
func (t *TransientStore) TakeUnresolved() []Record { return t.lapsed.Take() }
