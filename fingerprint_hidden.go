package idem

import (
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/canonjson"
	"github.com/idembolt/idem/internal/fields"
)

// withHidden hashes each value that JSON hides into the part of its field. This is a stored
// format: see docs/format.md.
func (f Fingerprint) withHidden(secret []byte, hidden []canonjson.Member) Fingerprint {
	if len(hidden) == 0 {
		return f
	}
	h := hasherFor(secret)
	defer hashers.Put(h)
	f.parts = slices.Clone(f.parts)
	for _, m := range hidden {
		part := f.partFor(m.Name)
		*part = h.sum(Part{part.name, slices.Concat(part.sum[:], canonjson.Pack([]canonjson.Member{m}))})
	}
	return f
}

// partFor returns the part of a field, which it adds if there is room.
func (f *Fingerprint) partFor(field string) *partSum {
	name := wholeInput
	if field != "" {
		name = partName(field)
	}
	byName := func(p partSum, name string) int { return strings.Compare(p.name, name) }
	i, found := slices.BinarySearchFunc(f.parts, name, byName)
	switch {
	case found:
	case len(f.parts) < maxParts:
		f.parts = slices.Insert(f.parts, i, partSum{name: name})
	default:
		i, found = slices.BinarySearchFunc(f.parts, otherMembers, byName)
		if !found {
			i = maxParts - 1
		}
	}
	return &f.parts[i]
}

// hidden returns what JSON hides of the input of a call that chooses fields.
func (c *call) hidden(choice fields.Choice) []canonjson.Member {
	if c.blind {
		return nil
	}
	return choice.Hidden(c.whole)
}

// orBlind returns current, unless the input is closer to rec without its hidden values, as release
// 19 and earlier ones wrote it. A part that was hashed with such values never equals that form.
func (c *call) orBlind(secret []byte, current Fingerprint, rec *Record) Fingerprint {
	if c.fp.Equal(c.shown) && c.hidden(fields.Choice{}) == nil {
		return current
	}
	earlier := *c
	earlier.fp, earlier.blind = c.shown, true
	blind, differing := earlier.closestForm(secret, rec), current.Diff(rec.Fingerprint)
	for _, name := range blind.Diff(rec.Fingerprint) {
		if !slices.Contains(differing, name) {
			return current
		}
	}
	return blind
}
