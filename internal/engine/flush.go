package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/run"
)

const (
	// treeFlush is up to which part of a segment is flushed to the tree, where items can be removed one by one. A run of so few
	// would only be one more place to look.
	treeFlush = 8
	// treeChunk is how many of them one transaction takes.
	treeChunk = 128
	// pageBytes is the usual size of a page, for estimates.
	pageBytes = 4096
	// shortRewrite is how much of the tree one transaction of a flush rewrites on a full disk.
	shortRewrite = 16 * pageBytes
	// longestPause bounds the pause between two transactions of a flush, which Close may have to wait for.
	longestPause = time.Second
	// flushRetry is the shortest pause before work that found no space is retried.
	flushRetry = 100 * time.Millisecond
)

// flush is the way of one segment into the file. One goroutine does it.
type flush struct {
	segment    *segment
	generation uint64
	background bool        // the log stays in use afterwards
	hurry      atomic.Bool // somebody waits: no pauses
	done       chan struct{}

	// These belong to the leader of the queue after done.
	err   error // why it has ended without success
	pause backoff
}

// rotate freezes the active segment, goes on in the other one and has the frozen one flushed. If that one is still being
// flushed it returns a channel to wait for; if it cannot be flushed, the reason.
func (db *DB) rotate() (busy <-chan struct{}, err error) {
	if busy, err = db.finishFlush(false); busy != nil || err != nil {
		return busy, err
	}
	if db.config.Sharer != nil {
		return nil, db.endSharedLog()
	}
	l := db.levels.Load()
	f := db.newFlush(l.active, db.log.Generation())
	f.background = true
	db.setLevels(func(l *levels) { l.frozen, l.active = l.active, newSegment() })
	db.log.Switch()
	db.flushing = f
	go func() {
		defer close(f.done)
		f.err = db.runFlush(f)
		db.space.stuck.Store(noSpace(f.err))
		db.compactor.wake()
	}()
	return nil, nil
}

// finishFlush returns a channel to wait for if the last flush is still running, and otherwise its outcome. It retries a flush that found no
// space: immediately if now is set, or else when its pause is over. It also makes a postponed one.
func (db *DB) finishFlush(now bool) (busy <-chan struct{}, err error) {
	f := db.flushing
	if f == nil {
		return nil, nil
	}
	f.hurry.Store(true)
	select {
	case <-f.done:
	default:
		return f.done, nil
	}
	if (errors.Is(f.err, errFlushPostponed) || noSpace(f.err) && (now || f.pause.isOver())) && db.usable() == nil {
		db.redoFlush(f)
	}
	return nil, f.err
}

// redoFlush flushes the frozen segment from its start, and removes a leftover log afterwards.
func (db *DB) redoFlush(f *flush) {
	began := time.Now()
	if f.err = db.dropUnfinished(); f.err == nil && db.levels.Load().frozen != nil {
		f.err = db.runFlush(f)
	}
	if f.err == nil && db.leftover {
		f.err = db.retireLog()
	}
	f.pause.failed(began)
	db.space.stuck.Store(noSpace(f.err))
	db.compactor.wake()
}

func (db *DB) newFlush(s *segment, generation uint64) *flush {
	return &flush{segment: s, generation: generation, done: make(chan struct{})}
}

// setLevels changes the levels for everybody who looks from now on.
func (db *DB) setLevels(change func(l *levels)) {
	db.levelsMu.Lock()
	defer db.levelsMu.Unlock()
	next := *db.levels.Load()
	change(&next)
	next.runs.Publish()
	db.levels.Store(&next)
}

// runFlush puts a segment into the file. Until it has ended all of the segment counts, and after a crash all of it is flushed
// again. So it is after ErrNoSpace: the unfinished run is dropped, because expiry needs the space.
func (db *DB) runFlush(f *flush) error {
	items, _ := f.segment.Page(nil, nil, math.MaxInt)
	size := int64(0)
	for _, it := range items {
		size += int64(len(it.Key) + len(it.Value))
	}
	w := &flusher{db: db, flush: f, items: items, toTree: !f.background && size <= db.config.SegmentBytes/treeFlush}
	for {
		began := time.Now()
		err := w.step()
		switch {
		case noSpace(err) && w.toTree:
			w.toTree = false // a run is denser, and omits what has expired
		case noSpace(err):
			db.unfinished.Store(0)
			return cmp.Or(db.dropUnfinished(), err)
		case err != nil || w.finished:
			return err
		case f.background && !f.hurry.Load():
			time.Sleep(min(time.Since(began), longestPause)) // leave the disk to commits for as long as it was taken from them
		}
		if err := db.usable(); err != nil {
			return err
		}
	}
}

// flusher is how far a flush has come.
type flusher struct {
	db       *DB
	flush    *flush
	items    []memtable.Item // that are left
	toTree   bool
	run      *run.Run // that is made, or nil
	perItem  float64  // bytes by which an item of the run grows the file, on average
	removed  int64    // sum of dropped; they are gone only when the flush has finished
	finished bool
}

// flushStep is what one transaction of a flush does.
type flushStep struct {
	*flusher
	levels  *levels
	tx      *format.Tx
	left    []memtable.Item
	run     *run.Run
	dropped int64         // items that had expired, and were the newest of their keys
	census  format.Census // of the segment, when all is done
	last    bool
}

// step makes the next transaction.
func (w *flusher) step() error {
	var s *flushStep
	err := w.db.update(true, w.db.clock.Now(), func(tx *format.Tx) error {
		s = &flushStep{flusher: w, levels: w.db.levels.Load(), tx: tx, left: w.items, run: &run.Run{}}
		if w.run != nil {
			*s.run = *w.run
		}
		return s.make()
	}, func() {
		w.removed += s.dropped
		w.db.unfinished.Store(s.run.Bytes())
		if s.last {
			w.db.dropped.Add(w.removed)
			w.db.setLevels(s.publish)
			w.db.unfinished.Store(0)
		}
	})
	if err == nil {
		w.items, w.run, w.finished = s.left, s.run, s.last
	}
	return err
}

func (s *flushStep) make() (err error) {
	if err := s.reserve(); err != nil {
		return err
	}
	if last := s.flush.segment.last.Load(); last != nil {
		s.tx.State.Follow(*last)
	}
	switch {
	case len(s.left) == 0:
	case s.toTree:
		err = s.intoTree()
	default:
		err = s.intoRun()
	}
	if err != nil || len(s.left) > 0 {
		return err
	}
	s.last = true
	return s.finish()
}

// reserve allocates space for the whole rest of the flush, so that one that cannot finish writes nothing.
func (s *flushStep) reserve() error {
	if len(s.left) == 0 {
		return nil
	}
	if s.toTree {
		var size int64
		for _, it := range s.left {
			size += format.TreeBytes(it.Key, it.Value)
		}
		return s.db.file.Reserve(s.tx.Raw, size)
	}
	if s.run.ID == 0 {
		s.perItem = float64(s.growth()) / float64(len(s.left))
	}
	leave := boltfile.LeaveAll
	if !s.flush.background || s.perItem <= 0 { // removing the log, or the flush itself, releases space
		leave = boltfile.LeaveNone
	}
	return s.db.file.Allocate(s.tx.Raw, int64(s.perItem*float64(len(s.left))), leave)
}

// growth estimates by how many bytes of pages a run of the remaining items grows the file.
func (s *flushStep) growth() (bytes int64) {
	const halfPage = pageBytes / 2
	for _, it := range s.left {
		if it.InFile {
			continue
		}
		if it.Value != nil && !s.db.removable(it.Value, s.tx.Now) || it.Value == nil && s.levels.runs.MayHold(it.Key) {
			size := int64(len(it.Key) + max(len(it.Value), item.HeadBytes) + format.ElementBytes)
			bytes += size + min(size*size/halfPage, halfPage) // larger items leave more of a page unused
		}
		if s.db.inTree.MayHave(it.Key) {
			bytes -= int64(len(s.tx.Tree.Items.Get(it.Key)))
		}
	}
	return bytes
}

// intoTree puts some items into the tree.
func (s *flushStep) intoTree() error {
	n := min(treeChunk, len(s.left))
	for _, it := range s.left[:n] {
		key := it.Key
		if it.InFile {
			continue
		}
		if old := s.tx.Tree.Get(key); s.tx.State.IsNewer(old, it.Version) {
			// A flush that was cut short may have put it there. That of an earlier build made the index last.
			if err := s.tx.Tree.Expiry.Put(format.Due{At: item.Expires(old), Key: key}.Encode(), nil); err != nil {
				return err
			}
			continue
		}
		err := s.tx.Tree.Apply(&format.Change{
			Key: key, Value: it.Value, Version: it.Version, NewKey: it.NewKey, Hides: it.Value == nil && s.levels.runs.MayHold(key),
		})
		if err != nil {
			return err
		}
	}
	s.left = s.left[n:]
	return nil
}

// intoRun writes the next table of the run, and removes from the tree what its items replace.
func (s *flushStep) intoRun() (err error) {
	if s.run.ID == 0 {
		if s.run.ID, err = run.NewID(s.tx.Raw); err != nil {
			return err
		}
	}
	out := &tableWriter{tx: s.tx.Raw, run: s.run}
	rewritten := 0 // bytes of the tree; counted only on a full disk
	for ; len(s.left) > 0 && !out.full() && rewritten < shortRewrite; s.left = s.left[1:] {
		it := s.left[0]
		key := it.Key
		old := s.tx.Tree.Get(key)
		if it.InFile || s.tx.State.IsNewer(old, it.Version+1) { // the same version was put there by a flush that was cut short
			continue
		}
		if old != nil && s.db.isShort() {
			rewritten += max(len(old), pageBytes)
		}
		err := s.tx.Tree.Take(key, old, false)
		if err == nil && it.NewKey {
			err = s.tx.Tree.Counts.Delete(key)
		}
		if err == nil {
			err = s.add(out, it)
		}
		if err != nil {
			return err
		}
	}
	return out.close()
}

// add adds an item, or its removal, to the run, unless nobody would miss it: it does not count any more, and no older run may have the
// key.
func (s *flushStep) add(out *tableWriter, it memtable.Item) error {
	value, over := it.Value, it.Value == nil || s.db.removable(it.Value, s.tx.Now)
	if over && !inRuns(s.tx.Root, s.levels.runs, it.Key) {
		if value != nil && !s.isReplaced(it.Key) {
			s.dropped++
			if err := s.db.lapse(s.tx, it.Key, value); err != nil {
				return err
			}
		}
		return s.tx.Tree.Counts.Delete(it.Key)
	}
	if value == nil {
		value = item.Removal(it.Key, it.Version, 0)
	}
	return out.put(it.Key, value, over || s.db.overdue(value, s.tx.Now))
}

// isReplaced reports whether a newer segment has the key.
func (s *flushStep) isReplaced(key []byte) bool {
	_, ok := s.levels.active.Get(key)
	return ok && s.levels.active != s.flush.segment
}

// finish says that the file has all of the segment.
func (s *flushStep) finish() error {
	s.tx.State.Flushed = s.flush.generation
	if len(s.run.Tables) > 0 {
		if err := append(run.Set{s.run}, s.levels.runs...).Save(s.tx.Raw); err != nil {
			return err
		}
	}
	exists := func(key []byte) bool {
		if s.isReplaced(key) || s.tx.Tree.Items.Get(key) != nil {
			return true
		}
		if e, ok := s.flush.segment.Get(key); ok && !e.InFile {
			return e.Value != nil && !s.db.removable(e.Value, s.tx.Now)
		}
		value, err := s.levels.runs.Find(s.tx.Root, key)
		return err != nil || value != nil && !item.IsRemoval(value)
	}
	if err := s.db.affordable(s.tx.Raw, s.flush.segment.counts.copy()).Apply(s.tx.Raw, s.db.config.Counter, exists); err != nil {
		return err
	}
	s.census = s.flush.segment.census.Copy()
	return s.census.Apply(s.tx.Raw, s.db.clock)
}

// publish shows the file's part to readers, and takes the segment away.
func (s *flushStep) publish(l *levels) {
	if l.frozen == s.flush.segment {
		l.frozen = nil
	}
	if len(s.run.Tables) > 0 {
		l.runs = append(run.Set{s.run}, l.runs...)
	}
	s.db.census.AddAll(s.census)
}

// tableWriter writes a table of a run, if there is anything to write.
type tableWriter struct {
	tx  *bolt.Tx
	run *run.Run
	w   *run.Writer
}

func (o *tableWriter) full() bool { return o.w != nil && o.w.Full() }

// put adds an item. stays is as for run.Writer.Add.
func (o *tableWriter) put(key, value []byte, stays bool) error {
	if o.w == nil {
		var err error
		if o.w, err = run.NewWriter(o.tx, o.run.ID); err != nil {
			return err
		}
	}
	return o.w.Add(key, value, stays)
}

func (o *tableWriter) close() error {
	if o.w == nil {
		return nil
	}
	t, err := o.w.Close()
	if err != nil {
		return fmt.Errorf("close table: %w", err)
	}
	o.run.Tables = append(o.run.Tables[:len(o.run.Tables):len(o.run.Tables)], t)
	return nil
}

// Flush puts all that the log has by now into the file, and returns when it is there. It returns ErrFull if there is no space for that.
func (db *DB) Flush(ctx context.Context) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	var last *flush
	if err := db.withFrozenLog(ctx, func(f *flush) error { last = f; return nil }); err != nil || last == nil {
		return err
	}
	select {
	case <-last.done:
		return db.enqueue(ctx, &write{direct: true, plan: func(*batch) error { return full(last.err) }})
	case <-ctx.Done():
		return ctx.Err()
	}
}

// withFrozenLog calls fn at a moment when nothing is on its way to the disk and the active segment is empty: everything
// that was acknowledged is in the file, or in the segment that the last flush is about, if there is one. fn holds up all
// writes, and may be called again.
func (db *DB) withFrozenLog(ctx context.Context, fn func(last *flush) error) error {
	for {
		var busy <-chan struct{}
		err := db.enqueue(ctx, &write{direct: true, plan: func(*batch) (err error) {
			if busy, err = db.finishFlush(true); busy == nil && err == nil && db.log != nil && db.levels.Load().active.Len() > 0 {
				busy, err = db.rotate()
			}
			if busy != nil || err != nil {
				return full(err)
			}
			return fn(db.flushing)
		}})
		if err != nil || busy == nil {
			return err
		}
		select {
		case <-busy:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
