package format

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// IsNamed reports whether a key is the result of Name.
func (s Losses) IsNamed(key []byte) bool {
	return len(s) > 0 && bytes.HasPrefix(key, []byte(lossScope)) && string(key) == s.Name()
}

// Outlast extends the range to the expiry of an older item that it covers, which would otherwise reappear.
func (r *LostRange) Outlast(key, value []byte) {
	if at := clock.FromMicros(item.Expires(value)); at.After(r.Until) && r.Covers(key) && item.IsWhole(key, value) && !item.IsRemoval(value) {
		r.Until = at
	}
}

// mostLostKeys is how many keys a range lists before a filter replaces them: every commit rewrites the ranges.
const mostLostKeys = 256

// LostRange describes keys whose newest item may have been lost to corruption. Reading or writing one fails with ErrCorrupt, even if
// an older item survives.
type LostRange struct {
	From, To string    // From <= key < To; an empty To is unbounded
	Keys     []string  // if there are any, only these
	Filter   []byte    // if there is one, only keys that match this stored run filter
	Except   []string  // keys whose state is known, or whose loss was accepted
	Until    time.Time // when everything that was lost has expired

	matches func(key []byte) bool
}

// Prepared returns the range in the form that Covers needs.
func (r LostRange) Prepared() LostRange {
	r.Keys, r.Except = SortedSet(r.Keys), SortedSet(r.Except)
	if n := len(r.Keys); n > 0 {
		r.From, r.To = r.Keys[0], r.Keys[n-1]+"\x00"
	}
	if len(r.Keys) > mostLostKeys {
		r.Keys, r.Filter = nil, run.FilterOf(r.Keys)
	}
	r.matches = run.Matcher(r.Filter)
	return r
}

// SortedSet returns the keys in order, without duplicates.
func SortedSet(keys []string) []string { return slices.Compact(slices.Sorted(slices.Values(keys))) }

// Spans reports whether a key is within the bounds.
func (r LostRange) Spans(key []byte) bool {
	return string(key) >= r.From && (r.To == "" || string(key) < r.To)
}

// Covers reports whether a prepared range rejects a key.
func (r LostRange) Covers(key []byte) bool {
	if !r.Spans(key) {
		return false
	}
	_, listed := slices.BinarySearch(r.Keys, string(key))
	_, known := slices.BinarySearch(r.Except, string(key))
	return (listed || len(r.Keys) == 0) && !known && r.matches(key)
}

// IsEmpty reports whether every listed key is an exception.
func (r LostRange) IsEmpty() bool {
	return len(r.Keys) > 0 && !slices.ContainsFunc(r.Keys, func(key string) bool { return r.Covers([]byte(key)) })
}

// Losses is all lost ranges of a store. It is replaced, never changed.
type Losses []LostRange

// Covers reports whether any range covers a key.
func (s Losses) Covers(key []byte) bool {
	return slices.ContainsFunc(s, func(r LostRange) bool { return r.Covers(key) })
}

// Without returns the ranges for which drop is false.
func (s Losses) Without(drop func(LostRange) bool) Losses {
	if !slices.ContainsFunc(s, drop) {
		return s
	}
	return slices.DeleteFunc(slices.Clone(s), drop)
}

// lossScope begins the name of a loss.
const lossScope = "idem.lost/"

// Name returns the key that stands for all ranges: discarding it accepts the loss. It depends on the ranges, so that an operator
// cannot accept a newer loss by accident.
func (s Losses) Name() string {
	var b []byte
	for _, r := range s {
		b = fmt.Appendf(b, "%q%q%d", r.From, r.To, clock.Micros(r.Until))
	}
	return fmt.Sprintf("%s%08x", lossScope, crc32.ChecksumIEEE(b))
}

// Encode returns the stored form, see docs/format.md; nil if there are no ranges.
func (s Losses) Encode() (b []byte) {
	for _, r := range s {
		b = binary.AppendUvarint(b, uint64(clock.Micros(r.Until)))
		for _, list := range [][]string{{r.From, r.To, string(r.Filter)}, r.Keys, r.Except} {
			b = binary.AppendUvarint(b, uint64(len(list)))
			for _, text := range list {
				b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
			}
		}
	}
	return b
}

// DecodeLost reverses Losses.Encode.
func DecodeLost(b []byte) (s Losses, err error) {
	ok := true
	number := func() uint64 {
		v, n := binary.Uvarint(b)
		b, ok = b[max(0, n):], ok && n > 0
		return v
	}
	list := func() (texts []string) {
		for n := number(); n > 0 && ok; n-- {
			size := number()
			if ok = ok && size <= uint64(len(b)); ok {
				texts, b = append(texts, string(b[:size])), b[size:]
			}
		}
		return texts
	}
	for len(b) > 0 {
		until, head, keys, except := clock.FromMicros(int64(number())), list(), list(), list()
		if !ok || len(head) != 3 {
			return nil, fmt.Errorf("%w: the list of lost ranges", storage.ErrCorrupt)
		}
		s = append(s, LostRange{From: head[0], To: head[1], Filter: []byte(head[2]), Keys: keys, Except: except, Until: until}.Prepared())
	}
	return s, nil
}
