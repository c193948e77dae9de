package idem

import (
	"fmt"
	"slices"

	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/input/jsontype"
)

// closestOfBothCodecs is fingerprintFor for an input that Go 1.26 encoded differently. A record does
// not show which version wrote it, so it matches by either encoding. If that of Go 1.26 matches but
// could be another input's too, the record differs, and c.incomparable is set.
func (c *call) closestOfBothCodecs(secret []byte, rec *Record) Fingerprint {
	current := c.fp
	hides := len(c.omitted.Hashed) > 0 || c.omitted.HashedAll
	if !hides || rec.Fingerprint.has(omittedPart) { // otherwise it would skip parts that Go 1.26 may have shown
		if current = c.closestOfCodec(secret, rec); current.Equal(rec.Fingerprint) {
			return current
		}
	}
	former := call{callSettings: c.callSettings, key: c.key, rules: c.rules, codec: jsontype.Go126}
	if former.setInput(secret, c.changed) != nil { // Go 1.26 cannot have written rec for this input
		return current
	}
	closest := former.closestOfCodec(secret, rec)
	switch {
	case !closest.Equal(rec.Fingerprint):
		if len(closest.Diff(rec.Fingerprint)) < len(current.Diff(rec.Fingerprint)) {
			return closest
		}
	case former.omitted.Lost != nil && c.omitted.Lost == nil, c.comparesMoreThan(&former):
		c.incomparable = rules.Misuse(fmt.Errorf("%w: %q may have been stored under Go 1.26, which compared less of this input. To replay it, %w",
			ErrInvalidInput, c.key.String(), c.omitted.Changed))
	default:
		return closest
	}
	return current
}

// comparesMoreThan reports whether a name in WithCompareFields selects something only for c.
func (c *call) comparesMoreThan(former *call) bool {
	if len(c.chosen.Only) == 0 {
		return false
	}
	_, doc, _ := c.chosenParts() // both have succeeded in setInput
	_, formerDoc, _ := former.chosenParts()
	return doc == nil || formerDoc == nil || slices.ContainsFunc(c.chosen.Only, func(path string) bool {
		one := fields.Choice{Only: []string{path}}
		return one.Misses(formerDoc) && !one.Misses(doc)
	})
}
