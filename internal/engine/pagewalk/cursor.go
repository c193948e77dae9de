package pagewalk

import "slices"

// Cursor yields the items of a bucket in key order.
type Cursor struct {
	bucket   Bucket
	from     []byte
	begun    bool
	path     []position
	height   int  // 0 until it is needed
	rejected node // the last leaf that was in the right place but failed verification
	ahead    readAhead
}

// position is a node and the next element to visit in it.
type position struct {
	node
	next  int
	limit []byte // first key after the node; empty if unknown
}

// Cursor starts at the first key that is not less than from.
func (b Bucket) Cursor(from []byte) *Cursor { return &Cursor{bucket: b, from: from} }

// Next returns the next item, or the zero Item at the end. After an error it resumes behind the corrupt part.
func (c *Cursor) Next() (Item, error) {
	if !c.begun && c.bucket.Exists() {
		c.begun = true
		root, err := c.bucket.rootNode()
		if err == nil {
			err = c.enter(root, nil)
		}
		if err != nil {
			return Item{}, err
		}
	}
	for len(c.path) > 0 {
		var err error
		switch at := &c.path[len(c.path)-1]; {
		case at.next == at.count:
			err = c.leave()
		case at.leaf:
			at.next++
			return at.item(at.next - 1), nil
		default:
			err = c.follow(at)
		}
		if err != nil {
			return Item{}, err
		}
	}
	return Item{}, nil
}

// follow enters the next child of a branch. The child confirms the branch element, so one corrupt element spares the others.
func (c *Cursor) follow(at *position) error {
	if !c.bucket.KeysOnly {
		c.ahead.before(c.bucket.pages, at)
	}
	id, first, limit := at.child(at.next), at.key(at.next), at.limit
	if at.next++; at.next < at.count {
		limit = at.key(at.next)
	}
	if len(c.path) == maxDepth || slices.ContainsFunc(c.path, func(p position) bool { return p.id == id }) {
		return problemf(id, "it is part of a cycle")
	}
	n, err := c.bucket.pages.node(id, first)
	if err != nil {
		return err
	}
	return c.enter(n, limit)
}

func (c *Cursor) enter(n node, limit []byte) error {
	at := position{node: n, limit: limit}
	if n.leaf {
		if err := c.bucket.verifyOwner(&n); err != nil {
			return err
		}
		if err := n.verify(limit, c.bucket.pages.meta.PageSize); err != nil {
			c.rejected = n
			return err
		}
		at.next, _ = n.search(c.from)
	} else if len(c.from) > 0 {
		at.next = n.route(c.from)
	}
	c.path = append(c.path, at)
	return nil
}

func (c *Cursor) leave() error {
	depth := len(c.path)
	at := &c.path[depth-1]
	c.path = c.path[:depth-1]
	if !at.leaf || depth == 1 {
		return nil
	}
	c.from = nil
	c.ahead.finished(&at.node)
	if c.height == 0 {
		c.height = c.bucket.height()
	}
	if depth < c.height {
		return problemf(at.id, "it is a leaf in the place of a branch")
	}
	return nil
}
