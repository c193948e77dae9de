package pagewalk

import (
	"bytes"
	"cmp"
)

// Verified checks the pages of one bucket that a write makes bbolt read and rewrite, each once. The zero value is ready for use.
type Verified struct {
	root   node
	ready  bool
	height int
	pages  map[pointer]struct{}

	// The last verified leaf serves the next key too, as a rule.
	leaf   node
	limit  []byte // its keys end here; empty if it is the last leaf
	around bool
	sizes  [3]LeafSize // of that leaf and, if around is set, its neighbours
}

// LeafSize is the first page of a leaf, and the bytes of all its pages. It is zero for no leaf.
type LeafSize struct {
	Page  uint64
	Bytes int
}

// pointer is an element of a branch.
type pointer struct {
	page    uint64
	element int
}

// Root verifies the bucket's root page.
func (v *Verified) Root(b Bucket) (err error) {
	if v.ready {
		return nil
	}
	if v.root, err = b.rootNode(); err == nil && b.Exists() {
		err = cmp.Or(v.root.verify(nil, b.pages.meta.PageSize), b.verifyOwner(&v.root))
	}
	if v.ready = err == nil; v.ready && !v.root.leaf {
		v.height, v.pages = b.height(), make(map[pointer]struct{})
	}
	return err
}

// Path verifies the pages that lead to a key.
func (v *Verified) Path(b Bucket, key []byte) error { return v.verify(b, key, false) }

// Around verifies the path to a key and the adjacent pages on each level, which bbolt may merge with it after a deletion.
func (v *Verified) Around(b Bucket, key []byte) error { return v.verify(b, key, true) }

// Insert verifies the path to a key and, unless trust is nil, its neighbours as Bucket.Get does. A key inserted between a corrupt key
// and its original would prove the original absent.
func (v *Verified) Insert(b Bucket, key []byte, trust func(Item) bool) error {
	if err := v.Path(b, key); err != nil || trust == nil {
		return err
	}
	n := &v.leaf
	if i, found := n.search(key); found || 0 < i && i < n.count && trust(n.item(i-1)) && trust(n.item(i)) {
		return nil
	}
	_, err := b.Get(key, trust)
	return err
}

// Last returns the leaf that was verified last, followed by its neighbours after Around, and the key at which the next leaf starts.
// A bucket whose root is its only leaf has none of these.
func (v *Verified) Last() (leaves [3]LeafSize, limit []byte) { return v.sizes, v.limit }

func (v *Verified) verify(b Bucket, key []byte, around bool) error {
	if err := v.Root(b); err != nil || v.root.leaf {
		return err
	}
	if v.leaf.count > 0 && (v.around || !around) && bytes.Compare(key, v.leaf.key(0)) >= 0 &&
		(len(v.limit) == 0 || bytes.Compare(key, v.leaf.key(v.leaf.count-1)) <= 0) {
		return nil
	}
	var left, right position
	at := position{node: v.root}
	for depth := 2; !at.leaf; depth++ {
		at.next, left.next, right.next = at.route(key), left.count-1, 0
		if around && at.next > 0 {
			left = position{at.node, at.next - 1, at.limit}
		}
		if around && at.next+1 < at.count {
			right = position{at.node, at.next + 1, at.limit}
		}
		for _, p := range []*position{&at, &left, &right} {
			if p.count == 0 {
				continue
			}
			if err := v.descend(b, p, depth); err != nil {
				return err
			}
		}
	}
	v.leaf, v.limit, v.around = at.node, at.limit, around
	v.sizes = [3]LeafSize{{at.id, len(at.data)}, {left.id, len(left.data)}, {right.id, len(right.data)}}
	if !around && len(at.limit) > 0 && bytes.Compare(key, at.key(at.count-1)) > 0 {
		// A corrupt branch key can divert the next leaf's keys to this one.
		_, _, err := b.descend(func(n node) int { return n.route(at.limit) })
		return err
	}
	return nil
}

// descend replaces a branch with its next child.
func (v *Verified) descend(b Bucket, at *position, depth int) (err error) {
	via := pointer{at.id, at.next}
	if at.next+1 < at.count {
		at.limit = at.key(at.next + 1)
	}
	if at.node, err = b.pages.node(at.child(at.next), at.key(at.next)); err != nil {
		return err
	}
	if v.height == 0 && at.leaf { // both edges are corrupt
		v.height = depth
	}
	if at.leaf != (depth == v.height) || depth == maxDepth {
		return problemf(at.id, "it is on the wrong level of its tree")
	}
	if _, ok := v.pages[via]; !ok {
		if err = cmp.Or(at.verify(at.limit, b.pages.meta.PageSize), b.verifyOwner(&at.node)); err == nil {
			v.pages[via] = struct{}{}
		}
	}
	return err
}

// Verify checks every page of the bucket as strictly as a write does, but not those of nested buckets. It can fail although Walk
// reads every item.
func (b Bucket) Verify() error {
	var v Verified
	if err := v.Root(b); err != nil {
		return err
	}
	return v.below(b, position{node: v.root}, 1, maxDepth)
}

// below verifies the subtree of a verified node. Of pages deeper than deepest it checks only that they are not free.
func (v *Verified) below(b Bucket, at position, depth, deepest int) error {
	for ; !at.leaf && at.next < at.count; at.next++ {
		if depth >= deepest && !b.pages.IsFree(at.child(at.next)) {
			continue
		}
		child := at
		if err := v.descend(b, &child, depth+1); err != nil {
			return err
		}
		child.next = 0
		if err := v.below(b, child, depth+1, deepest); err != nil {
			return err
		}
	}
	return nil
}

// VerifyBranches checks the branches of all top-level buckets, and that none points to a free page. It reads few leaves.
func (p *Pages) VerifyBranches() error {
	for c := p.Root().Cursor(nil); ; {
		it, err := c.Next()
		if !it.Nested {
			return err
		}
		var v Verified
		b := p.Root().Open(it)
		if err := v.Root(b); err != nil {
			return err
		}
		if err := v.below(b, position{node: v.root}, 1, v.height-1); err != nil {
			return err
		}
	}
}
