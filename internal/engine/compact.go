package engine

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

const (
	// tierRuns is how many runs of about the same size are merged into one.
	tierRuns = 16
	// worstWaste is the part of all runs, in eighths, that may have expired before the space is made free again.
	worstWaste = 2
	// littleToMerge is the size of a run that can be written again for the sake of a single item.
	littleToMerge = 1 << 20
	// stepItems is how many items one step looks at: when most of them go, there is little to write.
	stepItems = 16 << 10
	// mappedItems is how many items a step reads between two calls of unmap.
	mappedItems = 512
	// crowdedRuns is the number of runs from which merging does not pause any more: reads look into each.
	crowdedRuns = 3 * tierRuns
	// readPause is how long until the next look whether the file is still copied or checked.
	readPause = 20 * time.Millisecond
)

// compactor merges runs in the background. A nil one does nothing.
type compactor struct {
	db     *DB
	signal chan struct{}
	quit   chan struct{}
	done   sync.WaitGroup

	job compaction // under way, or nil
}

func (db *DB) startCompactor() *compactor {
	c := &compactor{db: db, signal: make(chan struct{}, 1), quit: make(chan struct{})}
	c.done.Go(c.run)
	return c
}

// wake has the compactor look for something to do.
func (c *compactor) wake() {
	if c == nil {
		return
	}
	select {
	case c.signal <- struct{}{}:
	default: // it will
	}
}

// stop ends it within one step.
func (c *compactor) stop() {
	if c != nil {
		close(c.quit)
		c.done.Wait()
	}
}

func (c *compactor) run() {
	if c.db.readError(c.db.learnTree()) != nil {
		return // of damage, reads and Check tell
	}
	stuck := time.Duration(0) // for how long there has been no space
	for c.letRead() {
		began := time.Now()
		worked, err := c.step()
		if isLocal(err) { // a repair did not help; it may after the next flush
			worked, err, c.job = false, nil, nil
		}
		if err != nil && !errors.Is(err, boltfile.ErrNoSpace) {
			return // after an unknown outcome nobody writes any more
		}
		pause := time.Since(began) // leave the disk to others for as long as it was taken from them
		if err == nil {
			stuck = 0
		}
		switch {
		case err != nil:
			pause = min(max(flushRetry, stuck/2), time.Minute)
			stuck += pause
		case !worked:
			select {
			case <-c.signal:
				continue
			case <-c.quit:
				return
			}
		case len(c.db.levels.Load().runs) > crowdedRuns:
			pause = 0
		}
		select {
		case <-time.After(pause):
		case <-c.quit:
			return
		}
	}
}

// letRead waits while somebody copies or checks the file: the pages that merging frees cannot be used again before that has ended, and
// the file would grow. It reports false when the compactor is to end.
func (c *compactor) letRead() bool {
	for c.db.file.IsKept() && len(c.db.levels.Load().runs) <= crowdedRuns {
		select {
		case <-time.After(readPause):
		case <-c.quit:
			return false
		}
	}
	return true
}

// step makes the next step of what there is to do, and reports whether there was anything.
func (c *compactor) step() (worked bool, err error) {
	if c.db.keepsFormat.Load() || !c.db.merging.TryRLock() {
		return false, nil
	}
	defer c.db.merging.RUnlock()
	if c.job == nil {
		c.job = c.db.pickCompaction(false)
	}
	if c.job == nil {
		return false, nil
	}
	more, err := c.db.compact(c.job)
	err = c.db.readError(err)
	if !more && err == nil || noSpace(err) { // another job may release space
		c.job = nil
	}
	return true, err
}

// compaction is the merging of runs that are neighbours in age into one, by their ids.
type compaction []uint64

// pickCompaction returns what to merge next, or nil if there is nothing to gain. expire says that it is for the sake of single
// items: whoever asks for that in a tool gets it, a service does it where it costs little.
func (db *DB) pickCompaction(expire bool) compaction {
	runs, now := db.levels.Load().runs, clock.Micros(db.clock.Removable(db.clock.Now())[0].To)
	var all, waste int64
	worst, worstShare := -1, int64(0)
	for i, r := range slices.Backward(runs) { // oldest first: an item cannot go while an older run has its key
		size, over := r.Bytes(), r.Expired(now)
		all, waste = all+size, waste+over
		if share := 8 * over / max(1, size); share > worstShare {
			worst, worstShare = i, share
		}
		if expire && (db.config.Visitor || size <= littleToMerge) && r.HasExpired(now) {
			return newCompaction(runs[i : i+1])
		}
	}
	if worstShare >= 7 || worst >= 0 && 8*waste > worstWaste*all {
		return newCompaction(runs[worst : worst+1])
	}
	if inputs := halfMerged(runs); inputs != nil {
		return newCompaction(inputs)
	}
	for tier := int64(1) << 20; tier <= max(tierRuns*all, 1<<20); tier *= tierRuns {
		first := 0
		for i := 0; i <= len(runs); i++ {
			if i < len(runs) && runs[i].Bytes() < tier {
				continue
			}
			if i-first >= tierRuns {
				return newCompaction(runs[first:i])
			}
			first = i + 1
		}
	}
	return nil
}

func newCompaction(inputs run.Set) (c compaction) {
	for _, r := range inputs {
		c = append(c, r.ID)
	}
	return c
}

// compact makes the next step of a compaction, one transaction that writes about one table, and reports whether there is more
// to do. What has been merged counts in the new run from then on, the rest in the old ones, so that a step needs nothing of the
// next one, and tables go as soon as they have been merged.
func (db *DB) compact(c compaction) (more bool, err error) {
	var next run.Set
	var dropped int64
	err = db.update(true, db.clock.Now(), func(tx *format.Tx) error {
		l := db.levels.Load()
		if len(c) > 1 { // one alone is merged for the space that it gives back
			if err := db.file.Reserve(tx.Raw, min(1<<20, c.left(l.runs))); err != nil {
				return err
			}
		}
		s := &compactStep{db: db, tx: tx, levels: l}
		if err := s.merge(c); err != nil {
			return err
		}
		next, dropped, more = s.next, s.dropped, !s.finished
		return next.Save(tx.Raw)
	}, func() {
		db.setLevels(func(l *levels) { l.runs = next })
		db.dropped.Add(dropped)
	})
	return more, err
}

// compactStep is one transaction of a compaction.
type compactStep struct {
	db     *DB
	tx     *format.Tx
	levels *levels

	run      run.Run // that is made
	next     run.Set // what there is afterwards
	dropped  int64   // items, without removals and what was replaced
	finished bool
}

func (s *compactStep) merge(c compaction) (err error) {
	runs := s.levels.runs
	is := func(r *run.Run) bool { return slices.Contains(c, r.ID) }
	first := max(0, slices.IndexFunc(runs, is))
	end := first
	for end < len(runs) && is(runs[end]) {
		end++
	}
	newer, inputs, older := runs[:first], runs[first:end], runs[end:]
	if first > 0 && runs[first-1].EndsBefore(inputs) {
		s.run, newer = *runs[first-1], runs[:first-1] // which an earlier step has made
	} else if s.run.ID, err = run.NewID(s.tx.Raw); err != nil {
		return err
	}
	last, err := s.write(inputs, newer, older)
	if err != nil {
		return err
	}
	s.next = slices.Clone(newer)
	if len(s.run.Tables) > 0 {
		made := s.run // a pointer into s would keep its levels, and through their runs all earlier ones, in memory
		s.next = append(s.next, &made)
	}
	for _, r := range inputs {
		if r, err = s.cut(r, last); err != nil {
			return err
		}
		s.unmap()
		if len(r.Tables) > 0 {
			s.next = append(s.next, r)
		}
	}
	s.next = append(s.next, older...)
	return nil
}

// write writes the next table and returns the last key that was looked at.
func (s *compactStep) write(inputs, newer, older run.Set) (last []byte, err error) {
	sources := make([]run.Source, len(inputs))
	for i, r := range inputs {
		s.unmap()
		sources[i] = r.Cursor(s.tx.Root, nil)
	}
	m, now := run.NewMerge(sources...), s.tx.Now
	out := &tableWriter{tx: s.tx.Raw, run: &s.run}
	limit, short := stepItems, len(inputs) == 1 && len(inputs[0].Tables) > 0 && s.db.isShort()
	if short {
		limit = inputs[0].Tables[0].Items // the smallest step that releases a table
	}
	for n := 0; n < limit && !out.full(); n++ {
		if n%mappedItems == 0 {
			s.unmap()
		}
		key, value := m.Next()
		if key == nil {
			s.finished = true
			break
		}
		if !item.IsWhole(key, value) {
			return nil, fmt.Errorf("%w: the item of %q", storage.ErrCorrupt, key)
		}
		last = append(last[:0], key...)
		if s.db.inTree.MayHave(key) && s.tx.Tree.Get(key) != nil {
			continue // what the tree has is newer
		}
		if short && s.levels.supersedes(s.tx.Root, newer, key) {
			continue // there is no space to merge it with its successor
		}
		removal := item.IsRemoval(value)
		over := removal || s.db.removable(value, now)
		if over && !inRuns(s.tx.Root, older, key) {
			if err := s.drop(key, value, newer, removal); err != nil {
				return nil, err
			}
			continue
		}
		if err := out.put(key, value, over || s.db.overdue(value, now)); err != nil {
			return nil, err
		}
	}
	if errors.Is(m.Err(), run.ErrGone) { // no other merge can have taken it
		return nil, fmt.Errorf("%w: %w", storage.ErrCorrupt, m.Err())
	}
	if m.Err() != nil {
		return nil, m.Err()
	}
	return last, out.close()
}

// unmap bounds the memory of a command: a step reads pages all over the file, and the kernel maps their neighbours too.
func (s *compactStep) unmap() {
	if s.db.config.Visitor {
		s.db.file.Release(s.tx.Root)
	}
}

// drop leaves out an item, or the removal of one. It counts, and its counts go, unless there is a newer one, or a newer removal.
func (s *compactStep) drop(key, value []byte, newer run.Set, removal bool) error {
	if _, ok := s.levels.inMemory(key); ok {
		return nil
	}
	if value, err := newer.Find(s.tx.Root, key); value != nil || err != nil {
		return err
	}
	if !removal {
		s.dropped++
		if err := s.db.lapse(s.tx, key, value); err != nil {
			return err
		}
	}
	return s.tx.Tree.Counts.Delete(key)
}

// cut returns a run without what has been merged, and drops its tables. An earlier compaction, of other inputs, may have come further
// in it: what that has merged must not count again.
func (s *compactStep) cut(r *run.Run, last []byte) (*run.Run, error) {
	left := &run.Run{ID: r.ID, After: max(r.After, string(last))}
	for _, t := range r.Tables {
		if !s.finished && t.Last > string(last) {
			left.Tables = append(left.Tables, t)
		} else if err := t.Drop(s.tx.Raw); err != nil {
			return nil, err
		}
	}
	return left, nil
}
