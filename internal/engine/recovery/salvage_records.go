package recovery

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// This file determines which items of a damaged file are current, and which keys may be missing.

// maxHoles is how many lost ranges a table gets before one replaces them all: each repeats the table's filter.
const maxHoles = 16

// inventory summarises the sound items of a subtree.
type inventory struct {
	all     format.Tally // with keys, as a descriptor counts
	records format.Tally // without keys and tombstones, as the state counts
	digest  uint64       // of their entries in the expiry index
	holes   []format.LostRange
	damage  error
	foreign bool // an item belongs elsewhere
}

func digestOf(entry []byte) uint64 { return crc64.Checksum(entry, crc64.MakeTable(crc64.ECMA)) }

// part is the tree or a table.
type part struct {
	inventory
	name     string
	rank     int // lower is newer
	after    string
	subtrees []pagewalk.Bucket // after the first, they are disjoint and in key order

	extent    format.LostRange // of all that it can hold
	holds     func(key, value []byte) bool
	selective bool // holds has a filter or an index to go by
	complete  func(*part) bool
}

const (
	journalRank = iota
	treeRank
	firstRunRank
)

// soundItems yields the items of a subtree that match their checksums, in key order, and reports the ranges where others may have been.
func (s *salvage) soundItems(b pagewalk.Bucket, hole func(format.LostRange, error)) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		var last, from []byte
		var damage error
		sound := func(it pagewalk.Item) bool { return item.IsWhole(it.Key, it.Value) && bytes.Compare(last, it.Key) < 0 }
		end := func(to []byte) {
			if damage != nil {
				hole(between(from, to), damage)
			}
			from, damage = to, nil
		}
		emit := func(it pagewalk.Item) bool { last = it.Key; return yield(it.Key, it.Value) && s.ctx.Err() == nil }
		b.Walk(nil, func(it pagewalk.Item) bool {
			if !sound(it) {
				damage = cmp.Or(damage, error(pagewalk.Problem{Page: it.Page, Detail: "an item does not match its checksum"}))
				return true
			}
			end(it.Key)
			return emit(it)
		}, func(d pagewalk.Damage) bool {
			damage = cmp.Or(damage, d.Err)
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

func (s *salvage) inventory(b pagewalk.Bucket, holds func(key, value []byte) bool) (v inventory) {
	for key, value := range s.soundItems(b, func(r format.LostRange, err error) { v.holes, v.damage = append(v.holes, r), cmp.Or(v.damage, err) }) {
		if v.foreign = holds != nil && !holds(key, value); v.foreign {
			break
		}
		v.all = v.all.Plus(format.Tally{Items: 1, Bytes: int64(len(key) + len(value))})
		if !item.IsRemoval(value) {
			v.records = v.records.Plus(format.Tally{Items: 1, Bytes: int64(len(value))})
		}
		v.digest += digestOf(format.Due{At: item.Expires(value), Key: key}.Encode())
	}
	return v
}

// link adds a part with the bucket that the file names for it, unless that is evidently another one.
func (s *salvage) link(p *part, b pagewalk.Bucket, holds func(key, value []byte) bool) {
	s.parts = append(s.parts, p)
	p.inventory, p.subtrees = s.inventory(b, holds), []pagewalk.Bucket{b}
	if !b.Exists() || p.foreign || p.damage == nil && !p.complete(p) {
		p.inventory, p.subtrees = inventory{holes: []format.LostRange{{}}}, nil
		s.problem("%s: it is missing or incomplete", p.name)
		return
	}
	if b.Page() != 0 {
		b.Walk(nil, s.reach, func(d pagewalk.Damage) bool {
			for _, it := range d.Remains { // they are counted, so their leaf must not be adopted too
				s.reach(it)
			}
			return true
		})
	}
	if p.damage != nil {
		s.problem("%s: %v", p.name, p.damage)
	}
}

// expiryIndex returns the index and the digest of its entries, or the zero Bucket if it is damaged.
func (s *salvage) expiryIndex() (index pagewalk.Bucket, digest uint64) {
	index, entries := s.current[string(format.BucketExpiry)], int64(0)
	if s.each(index, func(it pagewalk.Item) { digest += digestOf(it.Key); entries++ }) != nil || entries < s.state.Items {
		return pagewalk.Bucket{}, 0
	}
	return index, digest
}

func (s *salvage) linkTree() {
	index, digest := s.expiryIndex()
	runs, _ := s.readRuns(nil) // linkTables reports a failure
	items := s.current[string(format.BucketTree)]
	items.Owns = runs.TreeOwns
	s.link(&part{
		name: string(format.BucketTree), rank: treeRank, selective: index.Exists(),
		holds: func(key, value []byte) bool {
			entry, _ := index.Get(format.Due{At: item.Expires(value), Key: key}.Encode(), nil) // its pages are sound
			return entry.Key != nil || !index.Exists()
		},
		complete: func(p *part) bool { // the totals omit tombstones, so they cannot vouch for a tree that is in pieces
			return index.Exists() && p.digest == digest ||
				p.damage == nil && len(p.subtrees) == 1 && p.records == format.Tally{Items: s.state.Items, Bytes: s.state.Bytes}
		},
	}, items, nil)
}

// readRuns returns false if the list of runs or a descriptor is lost.
func (s *salvage) readRuns(tables directory) (run.Set, bool) {
	values, copies := make(map[string][]byte), make(map[string]mirrorCopy)
	keep := func(it pagewalk.Item) { keepCopy(copies, it) }
	damage := s.each(s.current[run.CatalogBucket], func(it pagewalk.Item) { values[string(it.Key)] = it.Value; keep(it) })
	if s.meta == nil || s.meta.Format() < format.Current {
		runs, ok := run.FromCatalog(values, false)
		for key := range tables {
			ok = ok && values[key] != nil
		}
		return runs, ok && damage == nil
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
	return run.FromCatalog(values, true)
}

func (s *salvage) linkTables() {
	tables := make(directory)
	damage := s.list(s.anyVersion(run.ItemsBucket), tables)
	_, listed := s.current[run.ItemsBucket]
	if damage != nil || !listed { // tables are immutable and their numbers unique, so any page that names one is worth a try
		for it := range s.leaves(s.all) {
			if it.Nested && len(it.Key) == 8 && it.Key[0] == 0 && (!tables[string(it.Key)].Exists() || s.exact && !s.pages.IsFree(it.Page)) {
				tables[string(it.Key)] = s.pages.Root().Open(it)
			}
		}
	}
	runs, described := s.readRuns(tables)
	filters, descriptors := s.tableFacts(described)
	if described {
		runs.Publish()
		for i, r := range runs {
			for _, t := range r.Tables {
				s.linkTable(&part{rank: firstRunRank + i, after: r.After}, t, tables[t.Key()], filters[t.Key()])
			}
		}
		return
	}
	if len(tables) == 0 && !s.anyVersion(run.CatalogBucket).Exists() && !s.unlisted {
		return // the store has never had a run
	}
	s.problem("the list of runs is corrupt")
	s.fileUnknown = s.fileUnknown || damage != nil || !listed
	for _, key := range slices.Sorted(maps.Keys(tables)) {
		s.linkTable(&part{name: fmt.Sprintf("table %x", key), rank: firstRunRank}, descriptors[key], tables[key], filters[key])
	}
}

// tableFacts returns the filters by table. If any is out of reach, or the runs are not described, it searches all pages that may
// be in use for filters and descriptors, which never change.
func (s *salvage) tableFacts(described bool) (filters map[string][]byte, descriptors map[string]*run.Table) {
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
func (s *salvage) linkTable(p *part, t *run.Table, b pagewalk.Bucket, filter []byte) {
	p.extent.Filter, p.selective = filter, filter != nil
	p.complete = func(p *part) bool { return len(p.holes) == 0 }
	if t != nil {
		b.Owns = t.Owns
		p.name, p.extent.From, p.extent.To = fmt.Sprint("table ", t.ID), t.First, t.Last+"\x00"
		p.complete = func(p *part) bool { return p.all == format.Tally{Items: int64(t.Items), Bytes: t.Bytes} }
		if end := t.Ends[len(t.Ends)-1]; end < math.MaxInt64 {
			p.extent.Until = clock.FromMicros(max(1, end))
		}
	}
	extent := p.extent.Prepared()
	p.holds = func(key, _ []byte) bool { return extent.Covers(key) }
	s.link(p, b, p.holds)
}

// lostRanges returns the keys that may be missing from a part. until applies where their expiry is unknown.
func (s *salvage) lostRanges(p *part, until time.Time) (lost []format.LostRange) {
	if p.complete(p) {
		return nil
	}
	holes := p.holes
	if p.rank == treeRank {
		if named := s.indexedKeys(holes); len(named.Keys) > 0 {
			return []format.LostRange{named}
		}
	} else if len(holes) > maxHoles {
		holes = []format.LostRange{{}}
	}
	for _, h := range holes {
		r := p.extent
		if r.From, r.Until = max(r.From, h.From, p.after), cmp.Or(r.Until, until); r.To == "" || h.To != "" && h.To < r.To {
			r.To = h.To
		}
		if r.To == "" || r.From < r.To {
			lost = append(lost, r)
		}
	}
	return lost
}

// indexedKeys returns the keys that the expiry index has within holes of the tree.
func (s *salvage) indexedKeys(holes []format.LostRange) (r format.LostRange) {
	index, _ := s.expiryIndex()
	_ = s.each(index, func(it pagewalk.Item) { // it is sound, and in order of expiry
		if d, err := format.DecodeDue(it.Key); err == nil && slices.ContainsFunc(holes, func(h format.LostRange) bool { return h.Spans(d.Key) }) {
			r.Keys, r.Until = append(r.Keys, string(d.Key)), clock.FromMicros(d.At)
		}
	})
	return r
}

// lastExpiry returns when every record in the file has expired according to the census, or the zero time.
func (s *salvage) lastExpiry() time.Time {
	var last pagewalk.Item
	damage := s.each(s.current[string(format.BucketCensus)], func(it pagewalk.Item) { last = it })
	if damage != nil || len(last.Key) != 8 || format.StoredCensus.Open(last.Key, last.Value) == nil {
		return time.Time{}
	}
	return clock.FromMicros(int64(binary.BigEndian.Uint64(last.Key)))
}
