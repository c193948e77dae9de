package merge

import (
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/view"
)

// WriteRun flushes sorted items that no journal holds, with their census and the state after them.
// It returns how many pages of the tree that has rewritten. It uses one transaction, because
// nothing could complete a part of it after a crash, and returns format.ErrDivide if that is too
// much. The store must have no journal, and there must be an item.
func (m *Merger) WriteRun(items []memtable.Item, census format.Census, state format.State) (pages int64, err error) {
	segment := view.NewSegment() // its table would only serve counts, and it has none
	segment.Last.Store(&state)
	f := &flusher{m: m, flush: &Flush{Segment: segment, Generation: m.w.Stored().Flushed}, items: items, census: census, unlogged: true}
	err = f.step()
	return f.pages, err
}

// beginRun starts a new run, unless unlogged items all follow the last key of the newest one. The
// batches of a change in key order thus make one run, and leave nothing to merge.
func (s *flushStep) beginRun() (err error) {
	if s.unlogged {
		s.m.w.File.Release(s.tx.Root) // what the batch has read would add to the memory of its commit
	}
	if runs := s.levels.Runs; s.unlogged && len(runs) > 0 && endsBefore(runs[0], s.left[0].Key) {
		*s.run = *runs[0]
		return nil
	}
	s.run.ID, err = run.NewID(s.tx.Raw)
	return err
}

// endsBefore reports whether all keys of a run are less than key, and no merge has begun to take it.
func endsBefore(r *run.Run, key []byte) bool {
	return r.After == "" && len(r.Tables) > 0 && r.Tables[len(r.Tables)-1].Last < string(key)
}

// withRun returns the runs with the one that the step has made or continued.
func (s *flushStep) withRun(runs run.Set) run.Set {
	if len(runs) > 0 && runs[0].ID == s.run.ID {
		runs = runs[1:]
	}
	return append(run.Set{s.run}, runs...)
}
