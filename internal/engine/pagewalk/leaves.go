package pagewalk

import (
	"bytes"
	"io"
	"slices"
)

// Leaf is a leaf page of a bucket.
type Leaf struct {
	Bucket [][]byte // names of the buckets that lead to it; none for the root bucket
	Key    []byte   // the first in it
	Nested bool     // Key names a bucket
	First  uint64   // its own first page
	Pages  int      // with its overflow
	Used   int      // bytes of them
	// Last is the highest page that is written anew with the leaf: its own last one, or a branch whose first leaf this is.
	Last uint64
}

// Leaves calls visit for each leaf that is not empty, in no particular order, until it returns false, and returns how many pages are
// reached. Its error is a Problem if the pages make no sense.
//
// It leaves out most leaves that start before the page from, without reading them: those that follow
// a sibling whose first key names no bucket.
func Leaves(r io.ReaderAt, m Meta, from uint64, visit func(Leaf) bool) (pages uint64, err error) {
	var problem error
	w := &walker{r: r, meta: m, seen: make(pageSet, m.Pages/64+1), report: func(p Problem) bool { problem = p; return false }}
	type node struct {
		bucket [][]byte
		id     uint64
		above  uint64 // the highest branch that begins with it
		parent uint64 // the branch that points to it, or 0
	}
	plain := m.Pages // the last branch that was found to point to leaves without buckets
	for todo := []node{{id: m.Root}}; len(todo) > 0; {
		n := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if n.parent == plain && n.id < from {
			continue
		}
		page, err := w.page(n.id)
		if err == nil {
			_, err = rootLink(n.id).children(page, m.PageSize)
		}
		if err != nil {
			if problem != nil {
				err = problem
			}
			return pages, err
		}
		length := uint64(len(page)) / uint64(m.PageSize)
		pages += length
		n.above = max(n.above, n.id+length-1)
		leaf := Leaf{Bucket: n.bucket, First: n.id, Pages: int(length), Used: pageHeaderSize, Last: n.above}
		isBranch, older := u16(page[8:]) == flagBranch, len(todo)
		for i := range int(u16(page[10:])) {
			element := page[pageHeaderSize+i*elementSize:]
			if isBranch {
				todo = append(todo, node{n.bucket, u64(element[8:]), n.above, n.id})
				n.above = 0
				continue
			}
			position, keySize, valueSize := u32(element[4:]), u32(element[8:]), u32(element[12:])
			key, value := element[position:][:keySize], element[position+keySize:][:valueSize]
			nested := u32(element)&bucketLeaf != 0
			leaf.Used += elementSize + len(key) + len(value)
			if i == 0 {
				leaf.Key, leaf.Nested = bytes.Clone(key), nested
			}
			if nested && u64(value) != 0 {
				todo = append(todo, node{bucket: append(slices.Clip(n.bucket), bytes.Clone(key)), id: u64(value)})
			}
		}
		if !isBranch && !leaf.Nested && n.parent != 0 {
			plain = n.parent
		}
		slices.Reverse(todo[older:]) // the kernel reads ahead only forwards
		if leaf.Key != nil && !visit(leaf) {
			return pages, nil
		}
	}
	return pages, nil
}
