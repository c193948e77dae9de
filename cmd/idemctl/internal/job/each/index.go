package each

import (
	"cmp"
	"context"
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/verdict"
)

const (
	// indexAfter is the number of skipped items after which one scan of the scope is likely to be cheaper than a read per item.
	indexAfter = 1000
	// indexLife bounds how long a purge can go unnoticed.
	indexLife = time.Minute
	// maxIndexed bounds the memory of an index. Further items are read one by one.
	maxIndexed = 1 << 20
)

// doneIndex lists records of a scope that skip their items and need no write. It may be incomplete, so a miss means nothing.
type doneIndex struct {
	entries []doneEntry     // sorted; a map would take twice the memory
	seeds   [2]maphash.Seed // random, so that no list can be made to collide
	made    time.Time
	now     time.Time // of the store, when made
	flags   *job.Flags
	rows    bool
}

// doneEntry stands for a record by a 96-bit hash of its id and of the fingerprint that an item must have.
type doneEntry struct {
	high    uint64
	low     uint32
	seconds uint32 // from doneIndex.now to the expiry
}

func (x *doneIndex) entry(id string, fp idem.Fingerprint) doneEntry {
	if !fp.IsZero() {
		id += "\x00" + fp.String()
	}
	return doneEntry{high: maphash.String(x.seeds[0], id), low: uint32(maphash.String(x.seeds[1], id))}
}

func compareEntries(a, b doneEntry) int {
	if a.high != b.high {
		return cmp.Compare(a.high, b.high)
	}
	return cmp.Compare(a.low, b.low)
}

// newDoneIndex returns an empty index. A record is listed with its fingerprint if rows are compared with it, and otherwise with the
// zero one.
func newDoneIndex(store idem.Store, f *job.Flags, rows bool) *doneIndex {
	return &doneIndex{
		entries: make([]doneEntry, 0, maxIndexed), // 16 MiB; growing it would need several times as much
		seeds:   [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		made:    time.Now(), now: idem.StoreNow(store).Truncate(time.Second), flags: f, rows: rows,
	}
}

// scanDone indexes a scope.
func scanDone(ctx context.Context, store idem.Store, f *job.Flags, rows bool) *doneIndex {
	x := newDoneIndex(store, f, rows)
	for rec, err := range scanScope(ctx, store, f.Scope) {
		if err != nil || len(x.entries) == maxIndexed { // reading the affected items reports the error
			break
		}
		x.add(rec)
	}
	return x.sorted()
}

// add lists a record if it skips its item and there is room. It reports whether the id alone then finds the record.
func (x *doneIndex) add(rec idem.Record) (byID bool) {
	// The verdict must still hold when the index is last used.
	replays := rec.Predict(x.now.Add(2*indexLife), false, 0) == verdict.Replay
	if !replays || !job.AnswersCommands(&rec) || x.flags.Extend(&rec) || len(x.entries) == maxIndexed {
		return false
	}
	if !x.rows || matchesAnything(x.flags, &rec) {
		rec.Fingerprint = idem.Fingerprint{}
	} else if rec.Fingerprint.IsZero() { // it has yet to get its row's
		return false
	}
	e := x.entry(rec.Key.ID, rec.Fingerprint)
	e.seconds = uint32(min(max(0, rec.ExpiresAt.Sub(x.now))/time.Second, math.MaxUint32))
	x.entries = append(x.entries, e)
	return rec.Fingerprint.IsZero()
}

// sorted makes the index ready for use, after the last add.
func (x *doneIndex) sorted() *doneIndex {
	slices.SortFunc(x.entries, compareEntries)
	return x
}

// usable reports whether x is an index that is still recent.
func (x *doneIndex) usable() bool { return x != nil && time.Since(x.made) <= indexLife }

// expiry returns when a listed record expires, to the second.
func (x *doneIndex) expiry(id string, fp idem.Fingerprint) (time.Time, bool) {
	i, ok := slices.BinarySearchFunc(x.entries, x.entry(id, fp), compareEntries)
	if !ok {
		return time.Time{}, false
	}
	return x.now.Add(time.Duration(x.entries[i].seconds) * time.Second), true
}
