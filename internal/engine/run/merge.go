package run

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// Source yields items in the order of their keys. A nil key is the end, and an error if Err
// returns one.
type Source interface {
	Next() (key, value []byte)
	Err() error
}

// Items is a Source of a bucket's items. It fails where an item may be missing or misplaced, because a merge would show an older
// one instead. An item whose value alone is corrupt passes.
type Items struct {
	cursor    *pagewalk.Cursor
	keyIntact func(pagewalk.Item) bool
	err       error
}

// NewItems starts at the first key that is not less than from. keyIntact is as trust in pagewalk.Bucket.Get.
func NewItems(b pagewalk.Bucket, from []byte, keyIntact func(pagewalk.Item) bool) *Items {
	s := &Items{cursor: b.Cursor(from), keyIntact: keyIntact}
	if bytes.Compare(from, b.First) > 0 {
		_, s.err = b.Get(from, keyIntact) // a corrupt key may have moved to just before the start
	}
	return s
}

// Next implements Source.
func (s *Items) Next() (key, value []byte) {
	if s.err != nil {
		return nil, nil
	}
	var it pagewalk.Item
	if it, s.err = s.cursor.Next(); it.Key != nil && !s.keyIntact(it) {
		s.err = pagewalk.Problem{Page: it.Page, Detail: fmt.Sprintf("the key %q is corrupt", it.Key)}
		return nil, nil
	}
	return it.Key, it.Value
}

// Err implements Source.
func (s *Items) Err() error { return s.err }

// Cursor is a Source of one run's items.
type Cursor struct {
	root    pagewalk.Bucket
	tables  []*Table // not yet finished
	from    []byte
	ownerOf func(*Table) pagewalk.Owner
	items   *Items // of the first table, or nil
	err     error
}

// Cursor begins with the first item whose key is not less than from.
func (r *Run) Cursor(root pagewalk.Bucket, from []byte) *Cursor {
	if after := []byte(r.After); len(after) > 0 && bytes.Compare(from, after) <= 0 {
		from = append(after, 0) // the smallest key above it
	}
	return &Cursor{root: root, tables: r.Tables[r.notBefore(from):], from: from, ownerOf: (*Table).Owner}
}

// Next implements Source.
func (c *Cursor) Next() (key, value []byte) {
	if len(c.tables) == 0 || c.err != nil {
		return nil, nil
	}
	t := c.tables[0]
	if c.items == nil {
		var b pagewalk.Bucket
		if b, c.err = t.Below(c.root); c.err != nil {
			return nil, nil
		}
		b.Owns = c.ownerOf(t)
		c.items = NewItems(b, c.from, func(it pagewalk.Item) bool { return t.KeyIntact(c.root, it.Key, it.Value) })
	}
	if key, value = c.items.Next(); key == nil {
		c.err = t.corrupt(cmp.Or(c.items.Err(), errors.New("it ends before its last key")))
	} else if string(key) == t.Last {
		c.tables, c.items = c.tables[1:], nil
	}
	return key, value
}

// Err implements Source.
func (c *Cursor) Err() error { return c.err }

// Merge is a Source of what several ones have, of which the first has the last word where they
// share a key.
type Merge struct {
	sources []Source
	heads   []head // a heap
	err     error
}

// head is the next item of a source.
type head struct {
	key, value []byte
	source     int
}

func (h *head) before(other *head) bool {
	c := bytes.Compare(h.key, other.key)
	return c < 0 || c == 0 && h.source < other.source
}

// NewMerge merges sources, given in the order in which they replace each other's items.
func NewMerge(sources ...Source) *Merge {
	m := &Merge{sources: sources, heads: make([]head, 0, len(sources))}
	for i, s := range sources {
		if key, value := s.Next(); key != nil {
			m.heads = append(m.heads, head{key, value, i})
		} else if m.err == nil {
			m.err = s.Err()
		}
	}
	for i := len(m.heads)/2 - 1; i >= 0; i-- {
		m.sink(i)
	}
	return m
}

// Next implements Source. It leaves out what a newer source has replaced.
func (m *Merge) Next() (key, value []byte) {
	if len(m.heads) == 0 || m.err != nil {
		return nil, nil
	}
	next := m.heads[0] // which is the first that the loop leaves behind
	for len(m.heads) > 0 && m.err == nil && bytes.Equal(m.heads[0].key, next.key) {
		m.advance()
	}
	if m.err != nil {
		return nil, nil
	}
	return next.key, next.value
}

// Err implements Source.
func (m *Merge) Err() error { return m.err }

// advance replaces the first head by the next one of its source.
func (m *Merge) advance() {
	source := m.heads[0].source
	key, value := m.sources[source].Next()
	if key == nil {
		if m.err == nil {
			m.err = m.sources[source].Err()
		}
		last := len(m.heads) - 1
		m.heads[0] = m.heads[last]
		m.heads = m.heads[:last]
	} else {
		m.heads[0] = head{key, value, source}
	}
	m.sink(0)
}

// sink moves a head down to where it belongs. With random keys that is near the bottom, so it
// descends all the way and climbs back, which takes half the comparisons.
func (m *Merge) sink(top int) {
	heads := m.heads
	if top >= len(heads) {
		return
	}
	moving, i := heads[top], top
	for child := 2*i + 1; child < len(heads); i, child = child, 2*child+1 {
		if child+1 < len(heads) && heads[child+1].before(&heads[child]) {
			child++
		}
		heads[i] = heads[child]
	}
	for ; i > top && moving.before(&heads[(i-1)/2]); i = (i - 1) / 2 {
		heads[i] = heads[(i-1)/2]
	}
	heads[i] = moving
}
