package idem

import (
	"context"
	"iter"
	"slices"
	"strings"
)

// Scan implements Store. It holds the store only while it reads a page of keys or records.
func (s *MemoryStore) Scan(ctx context.Context, q Query) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		keys, err := s.keys(ctx, q)
		if err != nil {
			yield(Record{}, err)
			return
		}
		ahead := make([]scannedRecord, min(len(keys), scanPageSize))
		for i := range keys {
			next := ahead[i%scanPageSize:]
			switch {
			case i%scanPageSize == 0:
				err = s.readAhead(ctx, keys[i:], next)
			case next[0].isOutdated() || s.closed.Load():
				err = s.readAhead(ctx, keys[i:], next[:1])
			default:
				err = ctx.Err()
			}
			if err != nil {
				yield(Record{}, err)
				return
			}
			rec := next[0].Record
			if q.OmitValues {
				rec.Value = nil
			}
			listed := rec.Version != 0 && (q.Expired || !rec.Expired(s.clock.Now()))
			if listed && !yield(rec.clone(), nil) {
				return
			}
		}
	}
}

// scannedRecord shares its slices with the store, which replaces them but never changes them. It
// is zero for a key that was removed.
type scannedRecord struct {
	Record
	from *memoryEntry
}

func (r *scannedRecord) isOutdated() bool { return r.from != nil && r.from.current.Load() != r.Version }

// readAhead fills page with the records of the first keys.
func (s *MemoryStore) readAhead(ctx context.Context, keys []Key, page []scannedRecord) error {
	if err := s.lock(ctx); err != nil {
		return err
	}
	defer s.mu.Unlock()
	clear(page)
	for i := range min(len(keys), len(page)) {
		if e := s.records[keys[i]]; e != nil {
			page[i] = scannedRecord{e.Record, e}
		}
	}
	return nil
}

// keys returns the keys that q selects, in the order of their texts. It builds and sorts those
// without the lock, for which every other call waits.
func (s *MemoryStore) keys(ctx context.Context, q Query) ([]Key, error) {
	keys, err := s.candidates(ctx, q.Prefix)
	if err != nil {
		return nil, err
	}
	texts := make([]string, 0, len(keys))
	for _, key := range keys {
		if text := key.String(); strings.HasPrefix(text, q.Prefix) && text > q.After {
			texts = append(texts, text)
		}
	}
	slices.Sort(texts)
	texts = slices.Compact(texts)
	for i, text := range texts {
		keys[i].Scope, keys[i].ID, _ = strings.Cut(text, "/")
	}
	return keys[:len(texts)], nil
}

// candidates returns at least the keys whose text has the prefix. It lets other calls in after
// each page, so it may return a key twice if that is deleted and created again meanwhile.
func (s *MemoryStore) candidates(ctx context.Context, prefix string) ([]Key, error) {
	if err := s.lock(ctx); err != nil {
		return nil, err
	}
	scope, id, _ := strings.Cut(prefix, "/")
	var keys []Key
	seen := 0
	for key := range s.records {
		if strings.HasPrefix(key.Scope, scope) && strings.HasPrefix(key.ID, id) {
			keys = append(keys, key)
		}
		seen++
		if seen%scanPageSize == 0 {
			s.mu.Unlock() // a map may change between the steps of a loop over it
			if err := s.lock(ctx); err != nil {
				return nil, err
			}
		}
	}
	s.mu.Unlock()
	return keys, nil
}
