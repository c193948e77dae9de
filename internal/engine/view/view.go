// Package view is the read path. A View is one immutable state of a store's levels, and a Reader looks up and scans items through
// the current one. A service, a process that shares the file and one that inspects it all read this way.
package view

import (
	"math"
	"sync/atomic"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
)

// View is where items lie, from the newest to the oldest: two segments of the journal, whose items are in memory, the tree, and the
// runs. The first level that knows a key has its item. A View is replaced as a whole when one of its parts is.
type View struct {
	Active *Segment
	Frozen *Segment // being flushed to the file, or nil
	Runs   run.Set
	Lost   format.Losses // override every level

	// unreconciled is the state of the file if the tree may have newer items than the segments, or nil. See Adopt.
	unreconciled *format.State
}

// Segment is what one segment of the journal holds.
type Segment struct {
	*memtable.Table
	Counts PendingCounts
	Census format.SharedCensus          // what it changes in that of the file
	Last   atomic.Pointer[format.State] // of its last batch; nil if it has none
}

// NewSegment returns an empty segment.
func NewSegment() *Segment { return &Segment{Table: memtable.New()} }

// Successor returns an empty segment with room for a few more keys than s has. Every caller would
// wait while its index grows.
func (s *Segment) Successor() *Segment { return &Segment{Table: memtable.NewFor(s.Len() + s.Len()/16)} }

// Capture returns a function that builds a copy of the segment as it is now.
func (s *Segment) Capture(counter format.Counter) func() *Segment {
	c := NewSegment()
	c.Counts.Add(s.Counts.Copy(), counter)
	c.Census.AddAll(s.Census.Copy())
	c.Last.Store(s.Last.Load())
	items, _ := s.Page(nil, nil, math.MaxInt)
	return func() *Segment {
		for _, it := range items {
			c.Put(it.Key, it.Entry)
		}
		return c
	}
}

// Segments returns those that there are, the newest first.
func (l *View) Segments() []*Segment {
	if l.Frozen == nil {
		return []*Segment{l.Active}
	}
	return []*Segment{l.Active, l.Frozen}
}

// InMemory returns the newest entry of a key that a segment has.
func (l *View) InMemory(key []byte) (memtable.Entry, bool) {
	e, ok := l.Active.Get(key)
	if !ok && l.Frozen != nil {
		e, ok = l.Frozen.Get(key)
	}
	return e, ok
}

// InLog reports whether a segment, and not the file, has the newest item of a key.
func (l *View) InLog(key []byte) bool {
	e, ok := l.InMemory(key)
	return ok && !e.InFile
}

// Hides reports whether there may be an item of the key outside of the tree. If there is, a removal has
// to stay in the tree: after a crash, or when the segment is flushed, the item would be back.
func (l *View) Hides(key []byte) bool {
	_, ok := l.InMemory(key)
	return ok || l.Runs.MayHold(key)
}

// Supersedes reports whether the journal, the tree or one of the newer runs has a sound item under the key.
func (l *View) Supersedes(root pagewalk.Bucket, newer run.Set, key []byte) bool {
	if l.InLog(key) {
		return true
	}
	value, _ := format.ReadTree(root, l.Runs).Get(key)
	if value == nil {
		value, _ = newer.Find(root, key) // what cannot be read supersedes nothing
	}
	return item.IsWhole(key, value)
}
