package engine

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
	"github.com/idembolt/idem/internal/engine/storage"
)

// HoursKept is for how many hours the counts of an hour are kept.
const HoursKept = 14 * 24

// Counts are what the caller counts beside its items: by key, which are dropped with the item, and by hour since
// 1970. They are best effort: no commit is made for them, and a crash may lose the latest.
type Counts struct {
	Keys  map[string][]byte    `json:"notes,omitempty"`
	Hours map[int64]HourCounts `json:"hours,omitempty"`
}

// HourCounts are the counts of an hour. What they mean is the caller's business.
type HourCounts []byte

// UnmarshalJSON reads Base64. The logs of earlier builds have an object in its place, which is what those builds counted in.
func (c *HourCounts) UnmarshalJSON(text []byte) error {
	if text[0] == '{' {
		*c = slices.Clone(text)
		return nil
	}
	return json.Unmarshal(text, (*[]byte)(c))
}

func (c Counts) empty() bool { return len(c.Keys)+len(c.Hours) == 0 }

// Counter has counts for commits to take along.
type Counter interface {
	// Take hands over what has gathered since the last time. It may keep that back for a later commit, unless all is
	// asked for.
	Take(all bool) Counts
	// Pending reports whether there is anything to take.
	Pending() bool
	// AddKey and AddHour return the sum of two counts. sum is nil if there was none, and may be damaged.
	AddKey(sum, delta []byte) []byte
	AddHour(sum, delta []byte) []byte
}

func (db *DB) takeCounts(all bool) Counts {
	if db.config.Counter == nil {
		return Counts{}
	}
	return db.config.Counter.Take(all)
}

// apply adds the counts to those in the file. Those of items that are gone are dropped.
func (c Counts) apply(tx *bolt.Tx, counter Counter, exists func(key []byte) bool) error {
	if c.empty() {
		return nil
	}
	counts := openNotes(tx)
	for _, key := range slices.Sorted(maps.Keys(c.Keys)) { // bbolt splits no page before the commit, so random inserts are quadratic
		k, delta := []byte(key), c.Keys[key]
		if !exists(k) {
			continue
		}
		if err := counts.Put(k, sealStatistic(k, counter.AddKey(storedNotes.open(k, counts.Get(k)), delta))); err != nil {
			return err
		}
	}
	hours := checked.Open(tx, bucketHours)
	for hour, delta := range c.Hours {
		k := binary.BigEndian.AppendUint64(nil, uint64(hour))
		if err := hours.Put(k, sealStatistic(k, counter.AddHour(storedHours.open(k, hours.Get(k)), delta))); err != nil {
			return err
		}
		if err := dropHours(hours, hour-HoursKept); err != nil {
			return err
		}
	}
	return nil
}

func dropHours(hours *checked.Bucket, before int64) error {
	c := hours.Cursor()
	for k, _ := c.First(); len(k) == 8 && int64(binary.BigEndian.Uint64(k)) < before; k, _ = c.First() {
		if err := hours.Delete(k); err != nil {
			return err
		}
	}
	return nil
}

// pendingCounts are counts that wait for their segment to be flushed.
type pendingCounts struct {
	mu  sync.Mutex
	sum Counts
}

func (p *pendingCounts) add(c Counts, counter Counter) {
	if c.empty() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sum.Keys == nil {
		p.sum = Counts{Keys: make(map[string][]byte), Hours: make(map[int64]HourCounts)}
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

func (p *pendingCounts) copy() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Counts{maps.Clone(p.sum.Keys), maps.Clone(p.sum.Hours)}
}

// countsReader sums up what log and file have of the counts of keys.
type countsReader struct {
	levels  *levels
	stored  pagewalk.Bucket
	memo    map[string][]byte
	counter Counter
}

// countsIn returns a reader of the counts in a transaction, which may be nil if the log is known to have all that is asked for. Counts
// that are flushed meanwhile may count twice.
func (db *DB) countsIn(root pagewalk.Bucket, l *levels) countsReader {
	r := countsReader{levels: l, memo: db.memoCounts().Keys, counter: db.config.Counter}
	if !root.Exists() || r.counter == nil || db.noCounts.Load() == root.Commit().TxID {
		return r
	}
	r.stored, _ = root.Bucket(bucketCounts) // corrupt counts read as absent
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
			sum = storedNotes.open(key, it.Value)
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
		_ = storedHours.each(root, func(k, v []byte) { // Check reports the hours that are skipped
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

// withCensus is set in the length of the state if a census follows it. Builds before have written none.
const withCensus = 1 << 31

// encodeBatchState returns what a batch of the log says beside its entries: 8 bytes highest version in the file at that
// time, 4 bytes length of the state, the state, the census, and counts as JSON if there are any.
func encodeBatchState(file uint64, s state, c census, counts Counts) []byte {
	enc := s.encode()
	b := binary.BigEndian.AppendUint64(nil, file)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(enc))|withCensus), enc...)
	b = append(b, c.encode()...)
	if counts.empty() {
		return b
	}
	text, err := json.Marshal(counts)
	if err != nil {
		return b // counts are best effort
	}
	return append(b, text...)
}

func decodeBatchState(b []byte) (file uint64, s state, c census, counts Counts, err error) {
	const fixed = 8 + 4
	if len(b) < fixed || int64(binary.BigEndian.Uint32(b[8:])&^withCensus) > int64(len(b)-fixed) {
		return 0, s, c, counts, fmt.Errorf("%w: the state of a journal's batch", storage.ErrCorrupt)
	}
	file = binary.BigEndian.Uint64(b)
	length := binary.BigEndian.Uint32(b[8:])
	enc, rest := b[fixed:][:length&^withCensus], b[fixed:][length&^withCensus:]
	if s, err = decodeState(enc); err == nil && length&withCensus != 0 {
		c, rest, err = decodeCensus(rest)
	}
	if err != nil || len(rest) == 0 {
		return file, s, c, counts, err
	}
	if err := json.Unmarshal(rest, &counts); err != nil {
		return file, s, c, counts, errors.Join(storage.ErrCorrupt, fmt.Errorf("the counts of a journal's batch: %w", err))
	}
	return file, s, c, counts, nil
}
