package view

import "github.com/idembolt/idem/internal/engine/pagewalk"

// lookupBytes is about how much of the file a lookup maps if the previous key was far away.
const lookupBytes = 32 << 10

// ItemLookup is Reader.LookupItem, or a function that works like it.
type ItemLookup func(key []byte, fn func(root pagewalk.Bucket, value []byte, inTree bool) error) error

// LookupMany calls fn with a lookup that is valid during the call. All its keys share one read
// transaction, so each bucket is opened once. Nobody may write to the store meanwhile.
func (r *Reader) LookupMany(fn func(ItemLookup) error) error {
	return r.Read(r.Current(), func(root pagewalk.Bucket) error {
		root.Remember()
		return fn(func(key []byte, found func(pagewalk.Bucket, []byte, bool) error) error {
			r.file.Touched(root, lookupBytes)
			return r.lookupIn(root, key, found)
		})
	})
}

// readIn is Read, unless the caller has a commit open.
func (r *Reader) readIn(open pagewalk.Bucket, l *View, fn func(root pagewalk.Bucket) error) error {
	if open.Exists() {
		return fn(open)
	}
	return r.Read(l, fn)
}
