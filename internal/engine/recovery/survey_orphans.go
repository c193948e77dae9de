package recovery

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// This file returns the pages below a corrupt branch to their buckets.

// lostAndFound begins the names of buckets whose entries are outdated or of unknown origin.
const lostAndFound = "lost+found/"

// plainBucket is a top-rank bucket that holds no items.
type plainBucket struct {
	name     string
	sequence uint64
	subtrees []pagewalk.Bucket
	holes    []format.LostRange
	earlier  pagewalk.Bucket // an outdated version, if the current one is not listed
}

func (b *plainBucket) isInternal() bool { return strings.HasPrefix(b.name, "idem.") }

// orphan is a sound subtree that is in use, but that no bucket leads to.
type orphan struct {
	pagewalk.Bucket
	first, last []byte
	leaf        uint64 // the first
	entries     int
	items       bool // it holds items
	internal    bool // it holds other data of the engine
	valued      bool // one of its values is not empty, unlike those of the expiry index
}

// hole returns the index of the hole that contains the orphan, or -1.
func (o *orphan) hole(holes []format.LostRange) int {
	return slices.IndexFunc(holes, func(h format.LostRange) bool { return h.Spans(o.first) && h.Spans(o.last) })
}

func (s *survey) reach(it pagewalk.Item) bool {
	s.reached[it.Page] = true
	return s.ctx.Err() == nil
}

// adopt finds the other buckets, and gives every bucket the pages below its corrupt branches.
func (s *survey) adopt() {
	s.linkPlain()
	if len(s.problems) == 0 {
		return
	}
	for _, p := range s.parts {
		if p.subtrees != nil && p.bucket.Page() != 0 {
			p.bucket.Walk(nil, s.reach, func(d pagewalk.Damage) bool {
				for _, it := range d.Remains { // they are counted, so their leaf must not be adopted too
					s.reach(it)
				}
				return true
			})
		}
	}
	if !s.exact {
		return
	}
	taken, whole := s.unfinishedLeaves()
	current := whole && !s.hasAbandoned() // else any orphan with items may be outdated
	claims := make(map[*part][]*orphan)
	for _, o := range s.orphans(taken) {
		if o.items {
			var owner *part
			if current {
				owner = s.ownerOf(o)
			}
			if claims[owner] = append(claims[owner], o); owner == nil {
				s.doubtIndex(o)
			}
		} else if !o.internal {
			s.adoptPlain(o)
		}
	}
	for _, p := range s.parts {
		s.fill(p, claims[p])
	}
}

func (s *survey) linkPlain() {
	for _, name := range format.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(s.current)), maps.Keys(s.outdated))) {
		if name == string(format.BucketTree) || name == run.ItemsBucket {
			continue
		}
		b := &plainBucket{name: name, sequence: s.anyVersion(name).Sequence, earlier: s.outdated[name]}
		if s.plain = append(s.plain, b); b.earlier.Exists() {
			b.holes, b.sequence = []format.LostRange{{}}, b.sequence+format.LostVersions
			continue
		}
		b.subtrees = []pagewalk.Bucket{s.current[name]}
		s.current[name].Walk(nil, s.reach, func(d pagewalk.Damage) bool {
			b.holes = append(b.holes, between(d.After, d.Before))
			s.problem("bucket %s: %v", name, d.Err)
			return true
		})
	}
}

// unfinishedLeaves marks the leaves of the tables that belong to no run, and reports whether it has found all of them.
func (s *survey) unfinishedLeaves() (leaves []bool, whole bool) {
	leaves, whole = make([]bool, s.size), true
	for _, b := range s.unfinished {
		corruption := s.each(b, func(it pagewalk.Item) { leaves[it.Page] = true })
		whole = whole && b.Exists() && corruption == nil
	}
	return leaves, whole
}

// orphans returns the largest sound subtrees of the leaves that were neither reached nor taken, and marks their leaves as taken.
func (s *survey) orphans(taken []bool) (found []*orphan) {
	for id := uint64(2); id < s.size && s.ctx.Err() == nil; id++ {
		if o := s.orphanAt(id); o != nil {
			found = append(found, o)
		}
	}
	slices.SortStableFunc(found, func(a, b *orphan) int { return cmp.Compare(b.entries, a.entries) })
	return slices.DeleteFunc(found, func(o *orphan) bool {
		return taken[o.leaf] || s.each(o.Bucket, func(it pagewalk.Item) { taken[it.Page] = true }) != nil
	})
}

func (s *survey) orphanAt(id uint64) *orphan {
	o := &orphan{Bucket: s.pages.At(id)}
	for c := o.Cursor(nil); !s.reached[id]; o.entries++ {
		it, err := c.Next()
		switch {
		case err != nil || s.reached[it.Page] || it.Key == nil && o.entries == 0:
			return nil
		case it.Key == nil:
			return o
		case o.entries == 0:
			o.first, o.leaf = bytes.Clone(it.Key), it.Page
		}
		_, isSealed := sealed.Open(it.Key, it.Value)
		o.last, o.items = append(o.last[:0], it.Key...), o.items || item.IsWhole(it.Key, it.Value)
		o.valued = o.valued || len(it.Value) > 0
		o.internal = o.internal || isSealed || it.Nested || run.IsFilter(it.Value)
	}
	return nil
}

// ownerOf returns the only incomplete part that can hold all items of an orphan, or nil.
func (s *survey) ownerOf(o *orphan) *part {
	var owners []*part
	for _, p := range s.parts {
		if p.complete(p) || !p.extent.Spans(o.first) {
			continue
		}
		alone := part{inventory: s.inventory(o.Bucket, p.holds), subtrees: []pagewalk.Bucket{o.Bucket}}
		if alone.foreign == nil && p.subtrees == nil && p.complete(&alone) {
			return p
		}
		if alone.foreign == nil {
			owners = append(owners, p)
		}
	}
	if i := slices.IndexFunc(owners, func(p *part) bool { return p.selective && string(o.last) <= p.after }); i >= 0 {
		return owners[i] // the target of its merge has the same keys
	}
	if len(owners) > 1 {
		owners = slices.DeleteFunc(owners, func(p *part) bool { return !p.selective })
	}
	if len(owners) != 1 {
		return nil
	}
	return owners[0]
}

// doubtIndex notes the keys that the expiry index lacks of an orphan whose other items it names. The index has no checksums, so such
// an entry may be corrupt, and the key must not count as absent from the tree.
func (s *survey) doubtIndex(o *orphan) {
	var unnamed []format.Due
	named := false
	for key, value := range s.soundItems(o.Bucket, func(fault) {}) {
		if s.tree().holds(key, value) {
			named = true
		} else {
			unnamed = append(unnamed, format.Due{At: item.Expires(value), Key: bytes.Clone(key)})
		}
	}
	if named {
		s.index.unnamed = append(s.index.unnamed, unnamed...)
	}
}

// fill fills the holes of a part. If any orphan overlaps known keys, some are outdated and none is used.
func (s *survey) fill(p *part, orphans []*orphan) {
	slices.SortFunc(orphans, func(a, b *orphan) int { return bytes.Compare(a.first, b.first) })
	filled := *p
	filled.holes = slices.Clone(p.holes)
	for _, o := range orphans {
		v, i := s.inventory(o.Bucket, nil), o.hole(filled.holes)
		if i < 0 {
			return
		}
		if v.faults != nil {
			continue // its first or last key may be corrupt
		}
		h := filled.holes[i]
		filled.holes = slices.Replace(filled.holes, i, i+1, format.LostRange{From: h.From, To: string(o.first)}, between(o.last, []byte(h.To)))
		filled.all, filled.records, filled.digest = filled.all.Plus(v.all), filled.records.Plus(v.records), filled.digest+v.digest
		filled.subtrees = append(filled.subtrees, o.Bucket)
	}
	*p = filled
}

// adoptPlain gives an orphan to the only bucket that it fits, or else to a new one.
func (s *survey) adoptPlain(o *orphan) {
	var owners []*plainBucket
	for _, b := range s.plain {
		fits := o.hole(b.holes) >= 0 && (o.valued || b.isInternal() || !s.hasAbandoned()) // else it may be of a replaced index
		if fits && b.earlier.Exists() {
			fits = false
			_ = s.each(o.Bucket, func(it pagewalk.Item) { // an orphan is sound
				old, _ := b.earlier.Get(it.Key, nil) // an unreadable entry is no evidence
				fits = fits || old.Key != nil && bytes.Equal(old.Value, it.Value)
			})
		}
		if fits {
			owners = append(owners, b)
		}
	}
	if len(owners) != 1 {
		owners = []*plainBucket{{name: fmt.Sprint(lostAndFound, o.Page())}}
		s.plain = append(s.plain, owners[0])
	}
	owners[0].subtrees = append(owners[0].subtrees, o.Bucket)
}
