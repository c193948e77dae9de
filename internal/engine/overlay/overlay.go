// Package overlay keeps the uncommitted writes to one bucket in the order of their keys.
package overlay

import (
	"bytes"
	"iter"
	"math/rand/v2"
)

// Writes maps each written key to its value, which is nil for a deletion. The zero value is empty.
// It is not safe for concurrent use. Keys and values are not copied, and must not be changed.
//
// It is a treap: a search tree that random priorities keep balanced, so that a write or a search
// takes logarithmic time.
type Writes struct {
	View
	snapshots uint64
}

// View reads writes. The zero value is empty.
type View struct{ root *node }

type node struct {
	key, value  []byte
	left, right *node
	snapshots   uint64 // that preceded this node; a later one shares it, so a write must copy it
	priority    uint32 // no child has a higher one
	hasPut      bool   // this node or one below it has a value
}

// Snapshot returns a view that later writes do not change, and that may be read during them.
func (w *Writes) Snapshot() View {
	w.snapshots++
	return w.View
}

// Set replaces the write of a key.
func (w *Writes) Set(key, value []byte) { w.root = w.set(w.root, key, value) }

// set returns the subtree that replaces n. No snapshot shares its root.
func (w *Writes) set(n *node, key, value []byte) *node {
	if n == nil {
		return &node{key: key, value: value, snapshots: w.snapshots, priority: rand.Uint32(), hasPut: value != nil}
	}
	if n.snapshots != w.snapshots {
		own := *n
		n, own.snapshots = &own, w.snapshots
	}
	top := n
	switch order := bytes.Compare(key, n.key); {
	case order < 0:
		if n.left = w.set(n.left, key, value); n.left.priority > n.priority {
			top = n.left
			n.left, top.right = top.right, n
		}
	case order > 0:
		if n.right = w.set(n.right, key, value); n.right.priority > n.priority {
			top = n.right
			n.right, top.left = top.left, n
		}
	default:
		n.value = value
	}
	n.summarize()
	top.summarize()
	return top
}

func (n *node) summarize() {
	n.hasPut = n.value != nil || n.left != nil && n.left.hasPut || n.right != nil && n.right.hasPut
}

// Get returns the value of a key, and whether the key was written.
func (v View) Get(key []byte) (value []byte, written bool) {
	if n := v.find(key, key); n != nil {
		return n.value, true
	}
	return nil, false
}

// Touches reports whether a key in an interval was written. Both ends are included, and nil is
// unbounded.
func (v View) Touches(from, to []byte) bool { return v.find(from, to) != nil }

// find returns any node in an interval, or nil.
func (v View) find(from, to []byte) *node {
	for n := v.root; n != nil; {
		switch {
		case bytes.Compare(n.key, from) < 0:
			n = n.right
		case to != nil && bytes.Compare(n.key, to) > 0:
			n = n.left
		default:
			return n
		}
	}
	return nil
}

// FirstPut returns the first pair with a value in an interval, which is as for Touches. The key is
// nil if there is none. Deletions before that pair do not slow the search down.
func (v View) FirstPut(from, to []byte) (key, value []byte) {
	n := v.root.firstPut(from)
	if n == nil || to != nil && bytes.Compare(n.key, to) > 0 {
		return nil, nil
	}
	return n.key, n.value
}

func (n *node) firstPut(from []byte) *node {
	if n == nil || !n.hasPut {
		return nil
	}
	if bytes.Compare(n.key, from) >= 0 {
		if first := n.left.firstPut(from); first != nil {
			return first
		}
		if n.value != nil {
			return n
		}
	}
	return n.right.firstPut(from)
}

// All yields every written key and its value, in order.
func (v View) All() iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) { v.root.walk(yield) }
}

func (n *node) walk(yield func(key, value []byte) bool) bool {
	return n == nil || n.left.walk(yield) && yield(n.key, n.value) && n.right.walk(yield)
}
