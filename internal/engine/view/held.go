package view

import (
	"bytes"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/run"
)

// Adopt replaces the view with a commit that another process has made, and the segments of its journal. frozen may be nil. Reconciling
// them would take longer than the commit stays readable, so each read compares the versions of the keys that it meets.
func (r *Reader) Adopt(found *format.Stored, active, frozen *Segment) {
	r.SetStored(found.State)
	r.Change(func(l *View) {
		r.census.Store(found.Census)
		*l = View{Active: active, Frozen: frozen, Runs: found.Runs, Lost: found.Lost, unreconciled: r.Stored()}
	})
}

// journalWins reports whether an entry of the journal is newer than the tree's value of its key, by the rule of Reconcile. err is why the
// tree cannot be read.
func (l *View) journalWins(key []byte, e memtable.Entry, tree []byte, err error) bool {
	if err != nil || tree != nil && !item.IsWhole(key, tree) {
		return e.Version > l.unreconciled.Version // else the unreadable item may be newer
	}
	return !l.unreconciled.IsNewer(tree, e.Version+1)
}

// withMemory merges a page of the segments with the sources of the file, of which the first has the tree.
func (l *View) withMemory(memory []memtable.Item, file ...run.Source) *run.Merge {
	if l.unreconciled == nil {
		return run.NewMerge(append([]run.Source{(*memorySource)(&memory)}, file...)...)
	}
	file[0] = &newerSource{Source: file[0], levels: l, memory: memory}
	return run.NewMerge(file...)
}

// newerSource merges unreconciled segments into the tree.
type newerSource struct {
	run.Source
	levels     *View
	memory     memorySource
	key, value []byte // the tree's next item, if it was read
	ended      bool   // the tree has no more
}

// Next implements run.Source.
func (s *newerSource) Next() (key, value []byte) {
	if s.key == nil && !s.ended {
		s.key, s.value = s.Source.Next()
		s.ended = s.key == nil
	}
	if s.ended && s.Err() != nil {
		return nil, nil
	}
	if len(s.memory) > 0 {
		switch journaled := s.memory[0]; {
		case s.ended || bytes.Compare(journaled.Key, s.key) < 0:
			return s.memory.Next()
		case !bytes.Equal(journaled.Key, s.key):
		case s.levels.journalWins(s.key, journaled.Entry, s.value, nil):
			s.key = nil
			return s.memory.Next()
		default:
			s.memory = s.memory[1:]
		}
	}
	key, s.key = s.key, nil
	return key, s.value
}
