package idem

import (
	"reflect"
	"slices"

	"github.com/idembolt/idem/internal/input/canonjson"
	"github.com/idembolt/idem/internal/input/fields"
)

// This file compares an input that has none of its compared fields. Their names may be misspelled,
// and all inputs would then match.

// lacksFields reports whether doc, the JSON of the input, is such an input. A name that its type
// confirms is not misspelled, so the absence of that field is a value like any other.
func (c *call) lacksFields(doc *fields.Field) bool {
	confirmed := func(path string) bool { return fields.Confirms(reflect.TypeOf(c.whole), path) }
	return c.chosen.Limited && c.chosen.Misses(doc) && !slices.ContainsFunc(c.choice.Only, confirmed)
}

// compareWhole makes the call compare all but the ignored fields of doc.
func (c *call) compareWhole(secret []byte, doc *fields.Field) error {
	listed := *c
	c.listed, c.chosen = &listed, c.chosen.Unlimited()
	members, err := c.chosen.Select(doc)
	if err != nil { // the ignored fields lie among too many others
		c.chosen = fields.Choice{}
		if members, err = c.chosen.Select(doc); err != nil {
			return invalidInput(err)
		}
	}
	members = slices.Insert(members, 0, canonjson.Member{Name: fields.AbsentPart})
	return c.setParts(secret, c.whole, memberParts(members), doc.Value)
}

// rerunsFor reports whether WithRerunOnChange applies to an input that differs from that of rec. If
// neither has a compared field, they may differ only in what every retry changes.
func (c *call) rerunsFor(rec *Record) bool {
	return c.rerunOnChange && (c.listed == nil || !rec.Fingerprint.has(fields.AbsentPart))
}
