package engine

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
)

func (db *DB) takeCounts(all bool) format.Counts {
	if db.config.Counter == nil {
		return format.Counts{}
	}
	return db.config.Counter.Take(all)
}

// pendingCounts are counts that wait for their segment to be flushed.
type pendingCounts struct {
	mu  sync.Mutex
	sum format.Counts
}

func (p *pendingCounts) add(c format.Counts, counter format.Counter) {
	if c.Empty() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sum.Keys == nil {
		p.sum = format.Counts{Keys: make(map[string][]byte), Hours: make(map[int64]format.HourCounts)}
	}
	for key, delta := range c.Keys {
		p.sum.Keys[key] = counter.AddKey(p.sum.Keys[key], delta)
	}
	for hour, delta := range c.Hours {
		p.sum.Hours[hour] = counter.AddHour(p.sum.Hours[hour], delta)
	}
}

// forget drops the counts of a key's earlier item.
func (p *pendingCounts) forget(key []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.sum.Keys, string(key))
}

func (p *pendingCounts) key(key []byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sum.Keys[string(key)]
}

func (p *pendingCounts) copy() format.Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return format.Counts{Keys: maps.Clone(p.sum.Keys), Hours: maps.Clone(p.sum.Hours)}
}

// countsReader sums up what log and file have of the counts of keys.
type countsReader struct {
	levels  *levels
	stored  pagewalk.Bucket
	memo    map[string][]byte
	counter format.Counter
}

// countsIn returns a reader of the counts in a transaction, which may be nil if the log is known to have all that is asked for. Counts
// that are flushed meanwhile may count twice.
func (db *DB) countsIn(root pagewalk.Bucket, l *levels) countsReader {
	r := countsReader{levels: l, memo: db.memoCounts().Keys, counter: db.config.Counter}
	if !root.Exists() || r.counter == nil || db.noCounts.Load() == root.Commit().TxID {
		return r
	}
	r.stored, _ = root.Bucket(format.BucketCounts) // corrupt counts read as absent
	if r.stored.Page() != 0 {
		return r // an empty bucket has no page
	}
	if first, _ := r.stored.Cursor(nil).Next(); first.Key == nil {
		db.noCounts.Store(root.Commit().TxID)
	}
	return r
}

// of returns the sum of the counts of a key's present item, nil if there are none.
func (r countsReader) of(key []byte) (sum []byte) {
	if r.counter == nil {
		return nil
	}
	if r.stored.Exists() {
		_ = sealed.Try(func() {
			it, _ := r.stored.Get(key, func(pagewalk.Item) bool { return true }) // a miss needs no proof
			sum = format.StoredNotes.Open(key, it.Value)
		})
	}
	if delta := r.memo[string(key)]; delta != nil {
		sum = r.counter.AddKey(sum, delta)
	}
	for _, s := range slices.Backward(r.levels.segments()) {
		if e, _ := s.Get(key); e.NewKey && !e.InFile {
			sum = nil // of an earlier item
		}
		if delta := s.counts.key(key); delta != nil {
			sum = r.counter.AddKey(sum, delta)
		}
	}
	return sum
}

// haveAllCounts reports whether what the file has of the counts of a key belongs to an earlier item.
func (l *levels) haveAllCounts(key []byte) bool {
	return slices.ContainsFunc(l.segments(), func(s *segment) bool { e, _ := s.Get(key); return e.NewKey && !e.InFile })
}

// HourCounts calls fn with the sum of the counts of each hour, oldest first, until it returns an error.
func (db *DB) HourCounts(ctx context.Context, fn func(hour int64, sum []byte) error) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	l, sums := db.levels.Load(), make(map[int64][]byte)
	err := db.file.Read(func(root pagewalk.Bucket) error {
		_ = format.StoredHours.Each(root, func(k, v []byte) { // Check reports the hours that are skipped
			if len(k) == 8 {
				sums[int64(binary.BigEndian.Uint64(k))] = slices.Clone(v)
			}
		})
		return nil
	})
	if err != nil {
		return db.readError(err)
	}
	for hour, delta := range db.memoCounts().Hours {
		sums[hour] = db.config.Counter.AddHour(sums[hour], delta)
	}
	for _, s := range []*segment{l.frozen, l.active} {
		if s == nil {
			continue
		}
		for hour, delta := range s.counts.copy().Hours {
			sums[hour] = db.config.Counter.AddHour(sums[hour], delta)
		}
	}
	for _, hour := range slices.Sorted(maps.Keys(sums)) {
		if err := fn(hour, sums[hour]); err != nil {
			return err
		}
	}
	return nil
}
