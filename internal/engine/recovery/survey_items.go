package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc64"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// This file determines which items of a corrupt file are current.

// inventory summarises the sound items of a subtree.
type inventory struct {
	all     format.Tally // with keys, as a descriptor counts
	records format.Tally // without keys and tombstones, as the state counts
	digest  uint64       // of their entries in the expiry index
	hashes  uint32       // the sum of run.ShortHash of their keys
	version uint64       // the highest
	holes   []format.LostRange
	faults  []fault // one for each hole, as the walk has met them
	foreign []byte  // a key that belongs elsewhere, and has ended the walk
}

// fault is why a range of keys cannot be read.
type fault struct {
	format.LostRange
	err  error
	only pagewalk.Item // set if it is a single item of a sound leaf
}

func digestOf(entry []byte) uint64 { return crc64.Checksum(entry, crc64.MakeTable(crc64.ECMA)) }

// part is the tree or a table.
type part struct {
	inventory
	name     string
	rank     int // lower is newer
	after    string
	table    *run.Table        // nil for the tree, or if the descriptor is lost
	bucket   pagewalk.Bucket   // that the file names for it
	flaws    []fault           // of that bucket
	subtrees []pagewalk.Bucket // after the first, they are disjoint and in key order

	extent    format.LostRange             // of all that it can hold
	holds     func(key, value []byte) bool // nil for a complete table
	selective bool                         // holds has a filter or an index to go by
	complete  func(*part) bool
}

const (
	journalRank = iota
	treeRank
	firstRunRank
)

// soundItems yields the items of a subtree that match their checksums, in key order, and reports the ranges where others may have been.
func (s *survey) soundItems(b pagewalk.Bucket, report func(fault)) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		var last, from []byte
		var open fault
		sound := func(it pagewalk.Item) bool { return item.IsWhole(it.Key, it.Value) && bytes.Compare(last, it.Key) < 0 }
		meet := func(err error, it pagewalk.Item) {
			if open.only = (pagewalk.Item{}); open.err == nil {
				open.err, open.only = err, it
			}
		}
		end := func(to []byte) {
			if open.err != nil {
				open.LostRange = between(from, to)
				report(open)
				open = fault{}
			}
			from = to
		}
		emit := func(it pagewalk.Item) bool { last = it.Key; return yield(it.Key, it.Value) && s.ctx.Err() == nil }
		b.Walk(nil, func(it pagewalk.Item) bool {
			if !sound(it) {
				meet(pagewalk.Problem{Page: it.Page, Detail: "an item does not match its checksum"}, it)
				return true
			}
			end(it.Key)
			return emit(it)
		}, func(d pagewalk.Damage) bool {
			meet(d.Err, pagewalk.Item{})
			return !slices.ContainsFunc(d.Remains, func(it pagewalk.Item) bool { return sound(it) && !emit(it) })
		})
		end(nil)
	}
}

// between returns the keys strictly between two, of which nil is unbounded.
func between(after, before []byte) format.LostRange {
	r := format.LostRange{To: string(before)}
	if after != nil {
		r.From = string(after) + "\x00"
	}
	return r
}

func (s *survey) inventory(b pagewalk.Bucket, holds func(key, value []byte) bool) (v inventory) {
	for key, value := range s.soundItems(b, func(f fault) { v.holes, v.faults = append(v.holes, f.LostRange), append(v.faults, f) }) {
		if holds != nil && !holds(key, value) {
			v.foreign = key
			break
		}
		v.all = v.all.Plus(format.Tally{Items: 1, Bytes: int64(len(key) + len(value))})
		if !item.IsRemoval(value) {
			v.records = v.records.Plus(format.Tally{Items: 1, Bytes: int64(len(value))})
		}
		v.digest += digestOf(format.Due{At: item.Expires(value), Key: key}.Encode())
		v.hashes += run.ShortHash(key)
		v.version = max(v.version, item.Version(value))
	}
	return v
}

var errIncomplete = errors.New("it is missing or incomplete")

// linkPart adds a part with the bucket that the file names for it, unless that is evidently another one.
func (s *survey) linkPart(p *part, b pagewalk.Bucket, holds func(key, value []byte) bool) {
	s.parts = append(s.parts, p)
	p.inventory, p.bucket, p.subtrees = s.inventory(b, holds), b, []pagewalk.Bucket{b}
	if p.flaws = p.faults; !b.Exists() || p.foreign != nil || p.faults == nil && !p.complete(p) {
		p.flaws = []fault{{err: errIncomplete}}
		if p.foreign != nil {
			p.flaws = []fault{{err: errors.New("it has a key that its bounds or its filter exclude"), only: pagewalk.Item{Key: p.foreign}}}
		}
		p.inventory, p.subtrees = inventory{holes: []format.LostRange{{}}}, nil
	}
	if p.flaws != nil {
		s.problem("%s: %v", p.name, p.flaws[0].err)
	}
}

// isCorrupt reports whether the part must be rewritten. A write needs more of its pages than reading all items does.
func (p *part) isCorrupt() bool { return p.flaws != nil || p.bucket.Verify() != nil }

// hasWrongHashes reports whether a table has stored hashes that are corrupt, or not those of its keys.
func (p *part) hasWrongHashes(root pagewalk.Bucket) bool {
	hashes, err := p.table.StoredHashes(root)
	var sum uint32
	for _, h := range hashes {
		sum += h
	}
	return err != nil || hashes != nil && p.flaws == nil && sum != p.hashes
}

// expiryIndex is the index, or the zero Bucket if it is corrupt.
type expiryIndex struct {
	pagewalk.Bucket
	entries int
	digest  uint64
	unnamed []format.Due // entries that it probably had; see doubtIndex
}

func (s *survey) linkTree() {
	index := &s.index
	index.Bucket = s.current[string(format.BucketExpiry)]
	if s.each(index.Bucket, func(it pagewalk.Item) { index.digest += digestOf(it.Key); index.entries++ }) != nil || int64(index.entries) < s.state.Items {
		index.Bucket = pagewalk.Bucket{}
	}
	runs, _, _ := s.readRuns(nil) // linkTables reports a failure
	items := s.current[string(format.BucketTree)]
	items.Owns = runs.TreeOwns
	s.linkPart(&part{
		name: string(format.BucketTree), rank: treeRank, selective: index.Exists(),
		holds: func(key, value []byte) bool {
			entry, _ := index.Get(format.Due{At: item.Expires(value), Key: key}.Encode(), nil) // its pages are sound
			return entry.Key != nil || !index.Exists()
		},
		complete: func(p *part) bool { // the totals omit tombstones, so they cannot vouch for a tree that is in pieces
			return index.Exists() && p.digest == index.digest ||
				p.faults == nil && len(p.subtrees) == 1 && p.records == format.Tally{Items: s.state.Items, Bytes: s.state.Bytes}
		},
	}, items, nil)
}

// readRuns returns the runs and all values of their catalog. It returns false if the list of runs or a descriptor is lost.
func (s *survey) readRuns(tables directory) (run.Set, map[string][]byte, bool) {
	values, copies := make(map[string][]byte), make(map[string]mirrorCopy)
	keep := func(it pagewalk.Item) { keepCopy(copies, it) }
	corruption := s.each(s.current[run.CatalogBucket], func(it pagewalk.Item) { values[string(it.Key)] = it.Value; keep(it) })
	if s.meta == nil || s.meta.Format() < format.Current {
		runs, ok := run.FromCatalog(values, false)
		for key := range tables {
			ok = ok && values[key] != nil
		}
		return runs, values, ok && corruption == nil
	}
	_ = s.each(s.current[run.CatalogBucket+".copy"], keep) // one copy suffices
	if s.outdated != nil && s.exact {
		for it := range s.leaves(s.pages) {
			if len(it.Key) <= 8 {
				keep(it)
			}
		}
	}
	clear(values)
	for key, c := range copies {
		values[key] = c.value
	}
	runs, ok := run.FromCatalog(values, true)
	return runs, values, ok
}

func (s *survey) linkTables() {
	exists := func(name string) bool { _, ok := s.current[name]; return ok }
	if s.outdated == nil && !s.unlisted && !slices.ContainsFunc([]string{run.CatalogBucket, run.ItemsBucket, run.FiltersBucket}, exists) {
		return // a page that seems to name a table is the application's, or that of a commit that has not happened
	}
	tables := make(directory)
	corruption := s.list(s.anyVersion(run.ItemsBucket), tables)
	_, listed := s.current[run.ItemsBucket]
	if corruption != nil || !listed { // tables are immutable and their numbers unique, so any page that names one is worth a try
		for it := range s.leaves(s.all) {
			if it.Nested && len(it.Key) == 8 && it.Key[0] == 0 && (!tables[string(it.Key)].Exists() || s.exact && !s.pages.IsFree(it.Page)) {
				tables[string(it.Key)] = s.pages.Root().Open(it)
			}
		}
	}
	runs, catalog, described := s.readRuns(tables)
	filters, descriptors := s.tableFacts(described)
	if described {
		runs.Publish()
		for i, r := range runs {
			for _, t := range r.Tables {
				s.linkTable(&part{rank: firstRunRank + i, after: r.After}, t, tables[t.Key()], filters[t.Key()])
				delete(catalog, t.Key())
			}
		}
		for key := range catalog {
			if len(key) == 8 {
				s.unfinished = append(s.unfinished, tables[key])
			}
		}
		return
	}
	if len(tables) == 0 && !s.anyVersion(run.CatalogBucket).Exists() && !s.unlisted {
		return // the store has never had a run
	}
	s.problem("the list of runs is corrupt")
	s.fileUnknown = s.fileUnknown || corruption != nil || !listed
	for _, key := range slices.Sorted(maps.Keys(tables)) {
		s.linkTable(&part{name: fmt.Sprintf("table %x", key), rank: firstRunRank}, descriptors[key], tables[key], filters[key])
	}
}

// tableFacts returns the filters by table. If any is out of reach, or the runs are not described, it searches all pages that may
// be in use for filters and descriptors, which never change.
func (s *survey) tableFacts(described bool) (filters map[string][]byte, descriptors map[string]*run.Table) {
	filters, descriptors = make(map[string][]byte), make(map[string]*run.Table)
	keep := func(it pagewalk.Item) {
		key, value := string(it.Key), it.Value
		if len(key) != 8 {
			return
		}
		if mirrored, _, ok := sealed.OpenCopy(it.Key, value); ok {
			value = mirrored
		}
		if t := run.Describe(it.Key, value); t != nil {
			descriptors[key] = t
		} else if other, seen := filters[key]; seen && run.IsFilter(value) && !bytes.Equal(other, value) {
			filters[key] = nil // one of them has a corrupt key
		} else if run.IsFilter(value) {
			filters[key] = bytes.Clone(value)
		}
	}
	if s.each(s.anyVersion(run.FiltersBucket), keep) != nil || s.outdated != nil || !described {
		for it := range s.leaves(s.pages) {
			keep(it)
		}
	}
	return filters, descriptors
}

// linkTable adds a table. Its descriptor t and its filter may be nil.
func (s *survey) linkTable(p *part, t *run.Table, b pagewalk.Bucket, filter []byte) {
	if matches := run.Matcher(filter); t != nil && (!matches([]byte(t.First)) || !matches([]byte(t.Last))) {
		filter = nil // it is another table's
	}
	p.extent.Filter, p.selective = filter, filter != nil
	p.complete = func(p *part) bool { return len(p.holes) == 0 }
	if t != nil {
		p.table, b.Owns = t, t.Owner()
		p.name, p.extent.From, p.extent.To = fmt.Sprint("table ", t.ID), t.First, t.Last+"\x00"
		p.complete = func(p *part) bool { return p.all == format.Tally{Items: int64(t.Items), Bytes: t.Bytes} }
		if end := t.Ends[len(t.Ends)-1]; end < math.MaxInt64 {
			p.extent.Until = clock.FromMicros(max(1, end))
		}
	}
	extent := p.extent.Prepared()
	p.holds = func(key, _ []byte) bool { return extent.Covers(key) }
	s.linkPart(p, b, p.holds)
	if p.complete(p) {
		p.holds = nil // it adopts no orphan, so its decoded filter can go
	}
}
