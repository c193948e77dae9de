package pagewalk

// Owner reports whether a leaf, given by its first item, belongs to the bucket that has led to it. A corrupt pointer can lead to
// a sound leaf of another bucket that starts with the same key. root is the root bucket of the file.
type Owner func(root Bucket, first Item) bool

// verifyOwner rejects a leaf of another bucket.
func (b Bucket) verifyOwner(n *node) error {
	if b.Owns == nil || b.inline != nil || !n.leaf || n.count == 0 {
		return nil
	}
	first := Item{Key: n.key(0), Page: n.id}
	if n.verifyElement(0) == nil {
		first = n.item(0)
	}
	if !b.Owns(b.pages.Root(), first) {
		return problemf(n.id, "two buckets lead to it")
	}
	return nil
}

// Readable returns a nested bucket, or the zero Bucket if it is absent or unreadable.
func (b Bucket) Readable(path ...[]byte) Bucket {
	defer func() { _ = recover() }() // a bad sector faults, but must not fail the keys of other buckets
	for _, name := range path {
		b, _ = b.Bucket(name)
	}
	return b
}

// Reaches reports whether the bucket leads to the page of an item. An unreadable bucket leads nowhere.
func (b Bucket) Reaches(it Item) bool {
	defer func() { _ = recover() }() // as in Readable
	n, _, err := b.descend(func(n node) int { return n.route(it.Key) })
	return err == nil && b.Exists() && n.id == it.Page
}
