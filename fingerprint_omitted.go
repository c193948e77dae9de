package idem

import (
	"bytes"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/fields"
)

// omittedPart holds the strings of an input that are not UTF-8, whose bytes JSON replaces. It also
// tells a record without hidden values from an older one that has them. The name is a stored format,
// and partName gives it to no field.
const omittedPart = "sha256:beyond JSON"

// hasReplacement reports whether the encoder may have replaced bytes that are not UTF-8. How it
// spells U+FFFD depends on the version of Go.
func hasReplacement(encoded []byte) bool {
	return bytes.Contains(encoded, []byte(`\ufffd`)) || bytes.Contains(encoded, []byte("\ufffd"))
}

func needsOmittedPart(o *fields.Omissions) bool { return o.MayBeHashed || len(o.Invalid) > 0 }

func isOmittedPart(part string) bool { return part == omittedPart }

func (f Fingerprint) has(part string) bool {
	return slices.ContainsFunc(f.parts, func(p partSum) bool { return p.name == part })
}

// withOmittedPart adds that part to f. If f has no room, the new part absorbs the last one.
func (f Fingerprint) withOmittedPart(secret []byte, o *fields.Omissions) Fingerprint {
	data := []byte(strings.Join(o.Invalid, ""))
	if last := maxParts - 1; len(f.parts) == maxParts {
		data = slices.Concat(data, []byte(f.parts[last].name), f.parts[last].sum[:])
		f.parts = f.parts[:last]
	}
	h := hasherFor(secret)
	defer hashers.Put(h)
	return f.withPartsOf(Fingerprint{parts: []partSum{h.sum(Part{omittedPart, data})}}, isOmittedPart)
}

// fingerprintFor returns the fingerprint of rec if the call's input matches it, and otherwise the
// one to report as different.
func (c *call) fingerprintFor(secret []byte, rec *Record) Fingerprint {
	stored := rec.Fingerprint
	switch {
	case c.fp.Equal(stored):
		return stored
	case c.listed != nil && !stored.has(fields.AbsentPart):
		return c.listed.fingerprintFor(secret, rec)
	case stored.has(omittedPart) && !c.shown.IsZero():
		shown := *rec
		shown.Fingerprint = stored.withPartsOf(Fingerprint{}, isOmittedPart)
		return c.closestForm(secret, &shown).withOmittedPart(secret, &c.omitted)
	case len(c.omitted.Hashed) == 0 && !c.omitted.HashedAll, stored.IsZero():
		return c.closestForm(secret, rec)
	}
	return c.closestWithoutHidden(secret, rec)
}

// closestWithoutHidden is closestForm for a record that may have hidden values in some parts. Those
// parts cannot be computed, so the record is compared by the others.
func (c *call) closestWithoutHidden(secret []byte, rec *Record) Fingerprint {
	stored, full := rec.Fingerprint, len(rec.Fingerprint.parts) == maxParts
	omitted := c.omitted // capturing c would make every call allocate
	mayHaveHidden := func(part string) bool {
		if part == wholeInput || full && (part == otherMembers || part == stored.parts[maxParts-1].name) {
			return true
		}
		// Hidden values of the input as a whole always left a trace in one of those parts.
		return omitted.HashedAll && (full || stored.has(wholeInput)) ||
			slices.ContainsFunc(omitted.Hashed, func(field string) bool { return partName(field) == part })
	}
	lenient, uncompared := *c, c.rules.Uncompared
	lenient.rules.Uncompared = func(rec Record, part string) bool {
		return mayHaveHidden(part) || uncompared != nil && uncompared(rec, part)
	}
	return lenient.closestForm(secret, rec)
}
