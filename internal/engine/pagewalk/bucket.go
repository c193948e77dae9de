package pagewalk

import "bytes"

// maxDepth exceeds the height of any tree. Branches have at least two children, and most have dozens.
const maxDepth = 40

// Item is an entry of a bucket. Its position in the tree is verified; its bytes are for the caller to verify.
type Item struct {
	Key, Value []byte
	Nested     bool // it is a bucket; see Bucket.Open
	Page       uint64
}

// Bucket is a B+tree. The zero value is an empty bucket that does not exist.
type Bucket struct {
	pages  *Pages
	root   uint64
	inline []byte   // the only leaf, if it is stored within page root
	last   *reached // nil unless the pages remember it

	// Sequence is the bucket's sequence number.
	Sequence uint64
	// First, unless nil, is the key that the bucket must start with. It exposes a root pointer that leads to another bucket.
	First []byte
	// Owns, unless nil, must accept every leaf that is used.
	Owns Owner
	// KeysOnly keeps cursors from reading ahead, which would include the values.
	KeysOnly bool
}

// Exists reports whether the bucket is in the file.
func (b Bucket) Exists() bool { return b.pages != nil }

// Commit returns the header of the commit that an existing bucket belongs to.
func (b Bucket) Commit() Meta { return b.pages.meta }

// Page returns the number of the root page, or 0 if the bucket is stored within its parent.
func (b Bucket) Page() uint64 {
	if b.inline != nil {
		return 0
	}
	return b.root
}

// findBucket is Bucket without what the pages remember.
func (b Bucket) findBucket(name []byte) (Bucket, error) {
	it, err := b.Get(name, nil)
	switch {
	case err != nil || it.Key == nil:
		return Bucket{}, err
	case !it.Nested:
		return Bucket{}, problemf(it.Page, "%q is not a bucket", name)
	}
	return b.Open(it), nil
}

// Open returns the bucket of a Nested item.
func (b Bucket) Open(it Item) Bucket {
	nested := Bucket{pages: b.pages, root: u64(it.Value), Sequence: u64(it.Value[8:])}
	if nested.root == 0 {
		nested.root, nested.inline = it.Page, it.Value[bucketHeaderSize:]
	}
	return nested
}

func (b Bucket) rootNode() (node, error) {
	switch {
	case !b.Exists():
		return node{leaf: true}, nil
	case b.inline == nil:
		return b.pages.node(b.root, b.First)
	case u64(b.inline) != 0 || u16(b.inline[8:]) != flagLeaf:
		return node{}, problemf(b.root, "a bucket within it is not a leaf")
	}
	return newNode(b.root, b.inline, nil)
}

// descend follows the elements that pick selects from the root to a leaf.
func (b Bucket) descend(pick func(node) int) (n node, depth int, err error) {
	n, err = b.rootNode()
	for depth = 1; err == nil && !n.leaf; depth++ {
		if depth == maxDepth {
			return node{}, 0, problemf(n.id, "it is part of a cycle")
		}
		i := pick(n)
		n, err = b.pages.node(n.child(i), n.key(i))
	}
	return n, depth, err
}

// route returns the element of a branch that leads to a key.
func (n *node) route(key []byte) int { return routeOf(n.search(key)) }

// routeOf is route, given the result of the search.
func routeOf(i int, found bool) int {
	if found {
		return i
	}
	return max(0, i-1)
}

// height returns the depth of the leaves. A pointer that skips a level cannot shorten both edges of the tree.
func (b Bucket) height() int {
	return max(b.depth(func(node) int { return 0 }), b.depth(func(n node) int { return n.count - 1 }))
}

// depth returns the depth of the leaf on an edge, or 0 if it is unreadable.
func (b Bucket) depth(edge func(node) int) int {
	defer func() { _ = recover() }() // a bad sector faults, but must not fail the keys of other leaves
	_, depth, err := b.descend(edge)
	if err != nil {
		return 0
	}
	return depth
}

// Get returns the item of a key, or the zero Item if two adjacent items prove its absence. Either could be the wanted item with a
// corrupt key, so trust must accept both; it receives the zero Item for an end of the bucket. trust is nil for items without a
// checksum, where only the order of the keys is evidence.
func (b Bucket) Get(key []byte, trust func(neighbour Item) bool) (Item, error) {
	n, err := b.reach(key, new(reached))
	if err != nil || !b.Exists() {
		return Item{}, err
	}
	if !n.owned {
		if err := b.verifyOwner(&n.node); err != nil {
			return Item{}, err
		}
		n.owned = b.Owns != nil
	}
	i, found := n.search(key)
	if found && n.verifyElement(i) == nil && (trust != nil || n.inOrder(i)) {
		return n.item(i), nil
	}
	if !n.sound {
		if err := n.verify(nil, b.pages.meta.PageSize); err != nil {
			return Item{}, err
		}
		n.sound = true
	}
	if n.provedGap == i+1 {
		return Item{}, nil
	}
	leaf := n.node // trust may look up other keys of the bucket
	err = b.proveAbsent(&leaf, i, key, trust)
	if err == nil && trust != nil && n.covers(key) {
		n.provedGap = i + 1
	}
	return Item{}, err
}

// proveAbsent checks the neighbours of a key that would be element i of a verified leaf.
func (b Bucket) proveAbsent(n *node, i int, key []byte, trust func(Item) bool) (err error) {
	var before, after Item
	if i > 0 {
		before = n.item(i - 1)
	}
	if i < n.count {
		after = n.item(i)
	} else if n.id != b.root {
		if after, err = b.Cursor(key).Next(); err != nil {
			return err
		}
	}
	if trust != nil && (!trust(before) || !trust(after)) {
		return problemf(n.id, "an item next to %q is corrupt or missing", key)
	}
	return nil
}

// Find returns the value of a key, or nil if it is absent or unreadable. Unlike Get it proves no miss, so it is only for statistics
// that have a checksum.
func (b Bucket) Find(key []byte) []byte {
	n, err := b.reach(key, new(reached))
	if i, found := n.search(key); err == nil && found && n.verifyElement(i) == nil {
		return n.item(i).Value
	}
	return nil
}

// Damage is a part of a bucket that cannot be read.
type Damage struct {
	// Err is the first Problem in the part.
	Err error
	// After and Before are the nearest readable keys, or nil where the walk met none. Every lost key lies strictly between them.
	After, Before []byte
	// Remains are items of corrupt leaves in the part. Use one only if a checksum confirms its key and value.
	Remains []Item
}

// Walk reports the items from a key onward and the corrupt parts between them, in key order, until a callback returns false.
func (b Bucket) Walk(from []byte, visit func(Item) bool, corrupt func(Damage) bool) {
	var d Damage
	for c := b.Cursor(from); ; {
		it, err := c.Next()
		if err != nil {
			if d.Err == nil {
				d.Err = err
			}
			d.Remains = append(d.Remains, c.remains(from)...)
			continue
		}
		if d.Before = it.Key; d.Err != nil && !corrupt(d) || it.Key == nil || !visit(it) {
			return
		}
		d = Damage{After: it.Key}
	}
}

// remains returns what is left of the leaf that Next has just rejected.
func (c *Cursor) remains(from []byte) (items []Item) {
	n := &c.rejected
	for i := range n.count {
		if n.verifyElement(i) == nil && bytes.Compare(n.key(i), from) >= 0 {
			items = append(items, n.item(i))
		}
	}
	c.rejected = node{}
	return items
}

// ForEach verifies the bucket, and calls fn for every key in order until it fails. A nested bucket has a nil value.
func (b Bucket) ForEach(fn func(key, value []byte) error) error {
	if err := b.Verify(); err != nil {
		return err
	}
	for c := b.Cursor(nil); ; {
		it, err := c.Next()
		if it.Key == nil {
			return err
		}
		if it.Nested {
			it.Value = nil
		}
		if err := fn(it.Key, it.Value); err != nil {
			return err
		}
	}
}
