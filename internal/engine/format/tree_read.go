package format

import (
	"bytes"
	"fmt"

	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// cheapChecksum is the size up to which verifying a value costs less than a lookup in the expiry index.
const cheapChecksum = 4 << 10

// TreeReader reads the committed tree. The expiry index serves as a second copy of its keys.
type TreeReader struct {
	root pagewalk.Bucket
	runs run.Set
}

// ReadTree returns a reader of a commit's tree.
func ReadTree(root pagewalk.Bucket, runs run.Set) TreeReader { return TreeReader{root, runs} }

// Bucket returns a bucket that every store has.
func (r TreeReader) Bucket(name []byte) (pagewalk.Bucket, error) {
	b, err := r.root.Bucket(name)
	if err == nil && !b.Exists() {
		err = fmt.Errorf("%w: bucket %s is missing", storage.ErrCorrupt, name)
	}
	if bytes.Equal(name, BucketTree) {
		b.Owns = r.runs.TreeOwns
	}
	return b, err
}

// Get returns the value of a key, or nil if the tree or the index proves it absent.
func (r TreeReader) Get(key []byte) ([]byte, error) {
	items, err := r.Bucket(BucketTree)
	if err != nil {
		return nil, err
	}
	it, err := items.Get(key, r.keyIntact)
	if err == nil {
		return it.Value, nil
	}
	if found, indexErr := r.indexed(func(other []byte) bool { return bytes.Equal(other, key) }); found || indexErr != nil {
		return nil, fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
	}
	return nil, nil
}

// Source returns the items from a key onward.
func (r TreeReader) Source(from []byte) run.Source { return r.source(from, false) }

// Keys returns all items for a caller that does not read their values.
func (r TreeReader) Keys() run.Source { return r.source(nil, true) }

func (r TreeReader) source(from []byte, keysOnly bool) run.Source {
	items, err := r.Bucket(BucketTree)
	if err != nil {
		return failedSource{err}
	}
	items.KeysOnly = keysOnly
	return run.NewItems(items, from, r.keyIntact)
}

// Sources returns the tree and then the runs, each from a key onward.
func (r TreeReader) Sources(from []byte) []run.Source {
	sources := append(make([]run.Source, 0, 1+len(r.runs)), r.Source(from))
	for _, in := range r.runs {
		sources = append(sources, in.Cursor(r.root, from))
	}
	return sources
}

// Find returns the newest value of a key in the tree or the runs, or nil. It may be a tombstone.
func (r TreeReader) Find(key []byte) ([]byte, error) {
	if value, err := r.Get(key); value != nil || err != nil {
		return value, err
	}
	return r.runs.Find(r.root, key)
}

type failedSource struct{ err error }

func (failedSource) Next() (key, value []byte) { return nil, nil }

func (s failedSource) Err() error { return s.err }

// keyIntact reports whether an item of a verified leaf cannot be another key's, even if its value is corrupt.
func (r TreeReader) keyIntact(it pagewalk.Item) bool {
	if it.Key == nil || len(it.Value) <= cheapChecksum && item.IsWhole(it.Key, it.Value) ||
		r.has(BucketExpiry, Due{item.Expires(it.Value), it.Key}.Encode()) || item.IsWhole(it.Key, it.Value) {
		return true
	}
	missing, err := r.indexed(func(key []byte) bool { return !r.has(BucketTree, key) })
	return err == nil && !missing
}

// has reports whether a key is present and readable.
func (r TreeReader) has(bucket, key []byte) bool {
	b, err := r.Bucket(bucket)
	if err != nil {
		return false
	}
	it, err := b.Get(key, nil)
	return err == nil && it.Key != nil
}

// indexed reports whether any key in the index matches. It reads the whole index, so only a read that has met corruption calls it.
func (r TreeReader) indexed(match func(key []byte) bool) (bool, error) {
	index, err := r.Bucket(BucketExpiry)
	if err != nil {
		return false, err
	}
	for c := index.Cursor(nil); ; {
		entry, err := c.Next()
		if entry.Key == nil {
			return false, err
		}
		if len(entry.Key) < 8 || match(entry.Key[8:]) {
			return true, nil
		}
	}
}
