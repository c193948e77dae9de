package view

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// scanPage is how many items of each segment are looked at in one transaction.
const scanPage = 256

// Scan calls fn for items whose key begins with prefix and is greater than after, in the order of their
// keys, expired ones included, until it returns false. Values and counts are as for Get. It is not a snapshot.
func (r *Reader) Scan(prefix, after []byte, fn func(key, value, counts []byte) bool) error {
	after = bytes.Clone(after)
	for more, corrupt := true, false; more; {
		l := r.Current()
		memory, end := l.page(prefix, after)
		err := r.Read(l, func(root pagewalk.Bucket) error {
			root.Remember()
			merge := l.Merge
			if corrupt {
				merge = l.mergeCorrupt
			}
			m, counts := overlay(r.LostIn(l), merge(root, prefix, after, memory), prefix, after), r.countsIn(root, l)
			for more {
				key, value := m.Next()
				if key == nil || !bytes.HasPrefix(key, prefix) || end != nil && bytes.Compare(key, end) > 0 {
					return m.Err()
				}
				if len(after) > 0 && bytes.Compare(key, after) <= 0 { // to go on from here could be for ever
					return fmt.Errorf("%w: %q comes after %q", storage.ErrCorrupt, key, after)
				}
				if !format.IsTombstone(key, value) {
					root.WillRead(value)
					more = fn(key, value, counts.of(key))
				}
				r.file.Scanned(root, len(value)/dilution(l, value))
				after = append(after[:0], key...)
			}
			return nil
		})
		switch {
		case errors.Is(err, ErrMoved): // go on behind the last key that was shown
		case !corrupt && boltfile.IsLocal(err):
			r.Health.Notice(err)
			corrupt = true
		case err != nil || end == nil:
			return err
		default:
			after = append(after[:0], end...)
		}
	}
	return nil
}

// dilution makes a scan release its pages less often if there are many runs. After each release,
// every run maps its current page again, with the neighbours.
func dilution(l *View, value []byte) int {
	const fewRuns = 8
	if len(value) >= format.DirectBytes { // such a value is released at once
		return 1
	}
	return 1 + len(l.Runs)/fewRuns
}

// page returns the next items of both segments, up to the key end, or all that are left if it is nil.
func (l *View) page(prefix, after []byte) (items []memtable.Item, end []byte) {
	items, end = l.Active.Page(prefix, after, scanPage)
	if l.Frozen == nil {
		return items, end
	}
	older, olderEnd := l.Frozen.Page(prefix, after, scanPage)
	if items = memtable.Merge(older, items); end == nil || olderEnd != nil && bytes.Compare(olderEnd, end) < 0 {
		end = olderEnd
	}
	for end != nil && len(items) > 0 && bytes.Compare(items[len(items)-1].Key, end) > 0 {
		items = items[:len(items)-1] // beyond it one of the two was not read
	}
	return items, end
}

// AllInMemory returns the items of both segments.
func (l *View) AllInMemory() []memtable.Item {
	items, _ := l.Active.Page(nil, nil, math.MaxInt)
	if l.Frozen != nil {
		older, _ := l.Frozen.Page(nil, nil, math.MaxInt)
		items = memtable.Merge(older, items)
	}
	return items
}

// Merge returns the items of all levels whose key is greater than after and not less than prefix.
func (l *View) Merge(root pagewalk.Bucket, prefix, after []byte, memory []memtable.Item) *run.Merge {
	from := scanStart(prefix, after)
	tree := []run.Source{format.ReadTree(root, l.Runs).Source(from)}
	return l.withMemory(memory, append(tree, l.Runs.Abreast(root, from)...)...)
}

func scanStart(prefix, after []byte) []byte {
	if len(after) > 0 && bytes.Compare(after, prefix) >= 0 {
		return append(bytes.Clone(after), 0) // the smallest key above it
	}
	return prefix
}

// memorySource yields a page of the segments. What went to the file directly is the file's to show.
type memorySource []memtable.Item

func (s *memorySource) Next() (key, value []byte) {
	for len(*s) > 0 {
		next := (*s)[0]
		*s = (*s)[1:]
		switch {
		case next.InFile:
		case next.Value == nil:
			return next.Key, format.Removed
		default:
			return next.Key, next.Value
		}
	}
	return nil, nil
}

func (s *memorySource) Err() error { return nil }
