package ledger

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/schedule/idset"
)

const (
	// IndexAfter is the number of single reads after which one scan of the scope is likely to be cheaper than a read per item.
	IndexAfter = 1000
	// scannedPerRead is how many records a scan passes in the time of a single read.
	scannedPerRead = 8
	// firstScanLimit is the size of the largest scope that is scanned for IndexAfter new items.
	firstScanLimit = 1 << 17
	// indexLife bounds how long a purge can go unnoticed.
	indexLife = time.Minute
	// maxIndexed bounds the memory of an index. Further items are read one by one.
	maxIndexed = 1 << 20
)

// scopeIndex is the result of one scan of a scope. It lists the records that skip their items, where a miss means nothing, and all
// that are due for renewal.
type scopeIndex struct {
	*Settings
	rows    bool
	now     time.Time // of the store, when the scan began
	ended   time.Time
	records int64

	scratch   idem.Record // saves the allocation of a copy for each record
	deletions uint64      // Settings.Forgotten, when the scan began

	// shards hold the entries by their highest byte, each in order. A map would take twice the memory,
	// and so would one slice while it grows.
	shards  [256][]doneEntry
	entries int
	seeds   [2]maphash.Seed // random, so that no list can be made to collide

	anyDue       bool
	dueIDs       idset.Set // of the due records that entries cannot find by their id alone
	dueSpellings Spellings // of all due records; nil unless rows are checked for respelled keys
}

// doneEntry stands for a record by a 96-bit hash of its id and of the fingerprint that an item must have.
type doneEntry struct {
	high    uint64
	low     uint32
	seconds uint32 // from scopeIndex.now to the expiry
}

func (x *scopeIndex) entry(id string, fp idem.Fingerprint) doneEntry {
	input := idem.Internal.HashFingerprint(x.seeds[0], fp)
	return doneEntry{high: maphash.String(x.seeds[0], id) ^ input, low: uint32(maphash.String(x.seeds[1], id))}
}

func (x *scopeIndex) shard(e doneEntry) *[]doneEntry { return &x.shards[e.high>>56] }

func compareEntries(a, b doneEntry) int {
	if a.high != b.high {
		return cmp.Compare(a.high, b.high)
	}
	return cmp.Compare(a.low, b.low)
}

// newScopeIndex returns an empty index. A record is listed with its fingerprint if rows are compared with it, and otherwise with the
// zero one.
func newScopeIndex(s *Settings, now time.Time, rows bool) *scopeIndex {
	x := &scopeIndex{
		Settings: s, rows: rows, now: now.Truncate(time.Second),
		seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
	}
	if s.NewSpellings != nil && s.Renewal != RenewNever {
		x.dueSpellings = s.NewSpellings()
	}
	return x
}

// add takes a record that keeps its item from running.
func (x *scopeIndex) add(rec *idem.Record) error {
	x.records++
	byID := x.addDone(rec)
	if !x.mayBeDue(rec.OrdinaryExpiry()) {
		return nil
	}
	x.anyDue = true
	if !byID {
		x.dueIDs.Add(rec.Key.ID)
	}
	if x.dueSpellings == nil {
		return nil
	}
	return x.dueSpellings.Add(rec.Key.ID)
}

// mayBeDue allows for the rounding of the index's times.
func (x *scopeIndex) mayBeDue(expires time.Time) bool {
	return x.IsDue(expires, x.now.Add(time.Second))
}

func (x *scopeIndex) hasDue(id string) bool {
	if expires, ok := x.expiry(id, idem.Fingerprint{}); ok {
		return x.mayBeDue(expires)
	}
	return x.dueIDs.Has(id)
}

// addDone lists a record if it skips its item and there is room. It reports whether the id alone then finds the record.
func (x *scopeIndex) addDone(rec *idem.Record) (byID bool) {
	// The verdict must still hold when the index is last used.
	replays := rec.Predict(x.now.Add(2*indexLife), false, 0) == idem.ActionReplay
	if !replays || x.ReadsLabelled && rec.Label != "" || x.wouldExtend(rec) || x.entries == maxIndexed {
		return false
	}
	fp := rec.Fingerprint
	if !x.rows || rec.Imported() && !x.ComparesImported {
		fp = idem.Fingerprint{}
	} else if fp.IsZero() { // it has yet to get its row's
		return false
	}
	e := x.entry(rec.Key.ID, fp)
	e.seconds = uint32(min(max(0, rec.ExpiresAt.Sub(x.now))/time.Second, math.MaxUint32))
	shard := x.shard(e)
	*shard, x.entries = append(*shard, e), x.entries+1
	return fp.IsZero()
}

// wouldExtend reports whether the call has to write a longer retention to rec.
func (x *scopeIndex) wouldExtend(rec *idem.Record) bool {
	if x.Extend == nil {
		return false
	}
	x.scratch = *rec
	return x.Extend(&x.scratch)
}

// finish makes the index ready for use, after the last add.
func (x *scopeIndex) finish() {
	for i := range x.shards {
		slices.SortFunc(x.shards[i], compareEntries)
	}
	x.ended = time.Now()
}

// close releases what only renewals use. x may be nil.
func (x *scopeIndex) close() {
	if x != nil && x.dueSpellings != nil {
		x.dueSpellings.Close()
	}
}

// expiry returns when a listed record expires, to the second.
func (x *scopeIndex) expiry(id string, fp idem.Fingerprint) (time.Time, bool) {
	e := x.entry(id, fp)
	shard := *x.shard(e)
	i, ok := slices.BinarySearchFunc(shard, e, compareEntries)
	if !ok {
		return time.Time{}, false
	}
	return x.now.Add(time.Duration(shard[i].seconds) * time.Second), true
}
