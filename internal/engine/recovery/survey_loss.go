package recovery

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// This file determines which keys of a corrupt file may be missing.
// That depends on what was corrupt.
//
// No key is lost with the header of the file or the journal, the expiry index, or one bit of a
// journal batch. Otherwise the range has these keys:
//   - A leaf page: its keys, and about 1% of other keys between them.
//   - A branch page: usually none, because the repair finds the leaves below it. The range has
//     every key below it if the file has abandoned pages, or no freelist, as after some crashes.
//   - A page and also its filter or the index: all between the nearest readable keys.
//   - The root page: the keys stored in that page. The range has all keys if the store is too small
//     to have a sorted run, or if the file has no freelist or has format 1 or 2.
//   - A journal batch, or a missing or truncated journal: all.
//   - The end of the file: often all, because the newest metadata is there.

// maxHoles is how many lost ranges a table gets before one replaces them all: each repeats the table's filter.
const maxHoles = 16

// partLoss is a lost range of a part, or of the whole file if that is nil.
type partLoss struct {
	format.LostRange
	part *part
}

// bound finds the lost ranges. Each spares up to maxExceptions keys whose newest item is known, and outlasts the others' items.
func (s *survey) bound(now time.Time, maxExceptions int) {
	if s.fileUnknown {
		s.missing = []partLoss{{everything(now), nil}}
		return
	}
	until := cmp.Or(s.lastExpiry(), everything(now).Until)
	for _, p := range s.parts {
		for _, r := range s.lostRanges(p, until) {
			s.missing = append(s.missing, partLoss{r.Prepared(), p})
		}
	}
	for in := range s.survivors() {
		for i := range s.missing {
			l := &s.missing[i]
			// The part cannot have held a newer item.
			known := in.part == l.part || in.part.rank < l.part.rank && (l.part.rank != treeRank || item.Version(in.value) > s.doubtful)
			if known && len(l.Except) < maxExceptions && l.Covers(in.key) {
				l.Except = append(l.Except, string(in.key))
			}
			l.Outlast(in.key, in.value)
		}
	}
}

// everything is the loss of unknown keys.
func everything(now time.Time) format.LostRange {
	return format.LostRange{Until: now.Add(format.UnknownRetention)}.Prepared()
}

func (s *survey) isMissing(key []byte) bool {
	return slices.ContainsFunc(s.missing, func(l partLoss) bool { return l.Covers(key) })
}

// survivors yields the newest sound item of every key in a lost range. Items of other keys come too, and may be outdated.
func (s *survey) survivors() iter.Seq[*stream] {
	return s.merge(slices.DeleteFunc(slices.Clone(s.parts), func(p *part) bool {
		return !slices.ContainsFunc(s.missing, func(l partLoss) bool { return overlap(l.LostRange, p.extent) })
	}), s.journal)
}

func overlap(a, b format.LostRange) bool {
	return (a.To == "" || b.From < a.To) && (b.To == "" || a.From < b.To)
}

// strays yields the items of missing keys on pages that may be in use, but whose place is unknown. Nothing proves them current. Once
// an operator accepts the loss, replaying one is still better than running the work again.
func (s *survey) strays(yield func(key, value []byte) bool) {
	if len(s.missing) == 0 {
		return
	}
	pages := s.pages
	if s.fileUnknown {
		pages = s.all
	}
	for it := range s.leaves(pages) {
		if item.IsWhole(it.Key, it.Value) && s.isMissing(it.Key) && !yield(it.Key, bytes.Clone(it.Value)) {
			return
		}
	}
}

// lostRanges returns the keys that may be missing from a part. until applies where their expiry is unknown.
func (s *survey) lostRanges(p *part, until time.Time) (lost []format.LostRange) {
	if p.complete(p) {
		return nil
	}
	holes := p.holes
	if p.rank == treeRank {
		var doubted format.LostRange
		for _, d := range s.index.unnamed {
			doubted.Keys = append(doubted.Keys, string(d.Key))
			if at := clock.FromMicros(d.At); at.After(doubted.Until) {
				doubted.Until = at
			}
		}
		if doubted.Keys != nil {
			lost = append(lost, doubted)
		}
		if named := s.indexedKeys(holes); len(named.Keys) > 0 {
			if lost = append(lost, named); p.records.Items+int64(len(named.Keys)) >= s.state.Items {
				return lost
			}
		}
	} else if len(holes) > maxHoles {
		holes = []format.LostRange{{}}
	}
	for _, h := range holes {
		r := p.extent
		if r.From, r.Until = max(r.From, h.From), cmp.Or(r.Until, until); r.To == "" || h.To != "" && h.To < r.To {
			r.To = h.To
		}
		if p.after != "" {
			r.From = max(r.From, p.after+"\x00")
		}
		if it := p.onlyItemIn(h); it.Key != nil && r.Spans(it.Key) && p.table != nil && p.table.KeyIntact(s.pages.Root(), it.Key, it.Value) {
			r.Keys, r.Filter = []string{string(it.Key)}, nil
		}
		if r.To == "" || r.From < r.To {
			lost = append(lost, r)
		}
	}
	return lost
}

// onlyItemIn returns the corrupt item that makes up a hole, or the zero Item.
func (p *part) onlyItemIn(hole format.LostRange) pagewalk.Item {
	if i := slices.IndexFunc(p.faults, func(f fault) bool { return f.From == hole.From && f.To == hole.To }); i >= 0 {
		return p.faults[i].only
	}
	return pagewalk.Item{}
}

// indexedKeys returns the keys that the expiry index has within holes of the tree.
func (s *survey) indexedKeys(holes []format.LostRange) (r format.LostRange) {
	_ = s.each(s.index.Bucket, func(it pagewalk.Item) { // it is sound, and in order of expiry
		if d, err := format.DecodeDue(it.Key); err == nil && slices.ContainsFunc(holes, func(h format.LostRange) bool { return h.Spans(d.Key) }) {
			r.Keys, r.Until = append(r.Keys, string(d.Key)), clock.FromMicros(d.At)
		}
	})
	return r
}

// lastExpiry returns when every record in the file has expired according to the census, or the zero time.
func (s *survey) lastExpiry() time.Time {
	var entries format.CensusEntries
	sound := true // an entry with a corrupt key may have been the last
	corruption := s.each(s.current[string(format.BucketCensus)], func(it pagewalk.Item) {
		sound = sound && entries.Add(it.Key, it.Value)
	})
	var last time.Time
	if corruption == nil && sound {
		for until := range entries.Sum() {
			last = clock.FromMicros(until)
		}
	}
	return last
}

// stream is the next item of a subtree.
type stream struct {
	part       *part
	key, value []byte
	next       func() (key, value []byte, ok bool)
}

// merge yields the newest item of each key in the journal and the parts, in key order. It goes by version, because the order of the
// runs may be lost.
func (s *survey) merge(parts []*part, journal map[string][]byte) iter.Seq[*stream] {
	return func(yield func(*stream) bool) {
		var streams []*stream // in reverse order
		advance := func(in *stream) {
			var ok bool
			if in.key, in.value, ok = in.next(); ok {
				i, _ := slices.BinarySearchFunc(streams, in, func(a, b *stream) int { // a tombstone can have the version of what it hides
					return cmp.Or(bytes.Compare(b.key, a.key), cmp.Compare(item.Version(a.value), item.Version(b.value)),
						len(b.value)-len(a.value), b.part.rank-a.part.rank)
				})
				streams = slices.Insert(streams, i, in)
			}
		}
		keys := slices.Sorted(maps.Keys(journal))
		advance(&stream{part: &part{rank: journalRank}, next: func() (key, value []byte, ok bool) {
			if ok = len(keys) > 0; ok {
				key, value, keys = []byte(keys[0]), journal[keys[0]], keys[1:]
			}
			return key, value, ok
		}})
		for _, p := range parts {
			first := min(1, len(p.subtrees))
			for _, ordered := range [][]pagewalk.Bucket{p.subtrees[:first], p.subtrees[first:]} {
				next, stop := iter.Pull2(s.concat(ordered))
				defer stop()
				advance(&stream{part: p, next: next})
			}
		}
		for last := []byte(nil); len(streams) > 0; {
			in := streams[len(streams)-1]
			streams = streams[:len(streams)-1]
			if !bytes.Equal(in.key, last) && string(in.key) > in.part.after {
				if last = in.key; !yield(in) {
					return
				}
			}
			advance(in)
		}
	}
}

func (s *survey) concat(subtrees []pagewalk.Bucket) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for _, b := range subtrees {
			for key, value := range s.soundItems(b, func(fault) {}) {
				if !yield(key, value) {
					return
				}
			}
		}
	}
}
