package keylist

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

const cleanKeysFix = "pass --clean-keys if callers send the plain value"

var uuid = lazyRegexp(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// cleaned returns a field that becomes part of the key. It changes it only on request, since
// callers may send it that way, and removes only what doubtSpelling would name.
func (p *parser) cleaned(text string) string {
	if !p.CleanKeys {
		return text
	}
	text = p.AsIs.Trim(text)
	if bare, decoration := undecorated(text); decoration != "" && !p.AsIs.Has(doubtDecorated) {
		text = bare
	}
	return p.AsIs.Clean(text)
}

// undecorated is sheet.Undecorate for only the additions that raise doubtDecorated. A data frame
// writes 1001 as 1001.0, whereas 9.00 is an amount.
func undecorated(text string) (bare, decoration string) {
	bare, decoration = sheet.Undecorate(text)
	isQuoted := strings.HasPrefix(text, "'") || strings.HasPrefix(text, "`")
	if decoration == sheet.DecorationInvisible || !isQuoted && text != bare+".0" {
		return text, ""
	}
	return bare, decoration
}

// keyOf derives the key from its cleaned fields.
func (p *parser) keyOf(id, tenant string) idem.Key {
	if p.isList() {
		id = idem.IDFor(id)
	}
	if p.LowerUUIDs && isUpperUUID(id) {
		id = strings.ToLower(id)
	}
	key := idem.Key{Scope: p.Scope, ID: strings.Clone(id)} // a store should not keep the whole row
	if p.TenantScope != nil {
		key.Scope = p.TenantScope(tenant)
	}
	return key
}

func isUpperUUID(id string) bool { return strings.ToLower(id) != id && uuid().MatchString(id) }

func (p *parser) setKey(rec *idem.Record, v *values) error {
	id, tenant := p.cleaned(v[fieldKey]), p.cleaned(v[fieldTenant])
	if p.TenantScope != nil && tenant == "" {
		return errors.New("the tenant is missing: name its column with --column tenant=NAME")
	}
	rec.Key = p.keyOf(id, tenant)
	if err := p.checkKey(rec.Key); err != nil {
		return err
	}
	p.doubtSpelling(fieldKey, id)
	p.doubtSpelling(fieldTenant, tenant)
	if !p.isList() {
		p.report.Add(doubt.OfTotal(p.line, id)...)
	}
	if isUpperUUID(rec.Key.ID) {
		p.suspect(doubt.Doubt{
			Kind: doubtUUID, Line: p.line, Key: id,
			Cause: "the UUID has capitals, so a route that requires UUIDs would run it again",
			Fix:   "pass --lower-uuids for such a route only",
		})
	}
	p.findTwin(rec.Key, v)
	return nil
}

// checkKey rejects a key that no caller sends.
func (p *parser) checkKey(key idem.Key) error {
	id := key.ID
	switch _, binary := bytea(id); {
	case p.Format == List:
	case binary:
		return fmt.Errorf("the key %.60q is a bytea: dump it as the text that callers send", id)
	default:
		if err := sheet.CheckDigits(id); err != nil {
			return err
		}
	}
	scope, _, found := strings.Cut(id, "/")
	if found && scope == key.Scope && cmp.Or(p.Format, Auto) == Auto {
		return fmt.Errorf("the id %.60q begins with its scope: remove that, "+
			"or pass --format list, jsonl or csv if it is part of the id", id)
	}
	err := key.Validate()
	if err != nil && idem.IDFor(id) != id {
		return fmt.Errorf("%w: idemctl each hashes such a key, so for its jobs, "+
			"import a list of only the completed keys with --format list", err)
	}
	return err
}

// doubtSpelling doubts a field of the key that callers probably spell differently.
func (p *parser) doubtSpelling(field int, text string) {
	found := doubt.OfKey(p.line, text)
	for _, d := range found {
		cleanable := d.Kind == doubt.Invisible || d.Kind == doubt.Space || d.Kind == doubt.Formula
		if cleanable && !p.CleanKeys {
			d.Fix = cleanKeysFix
		}
		p.suspect(d)
	}
	key := text
	if found != nil {
		text = doubt.Clean(text)
	}
	if _, decoration := undecorated(text); decoration != "" && !p.CleanKeys {
		p.suspect(doubt.Doubt{
			Kind: doubtDecorated, Line: p.line, Key: key, Fix: cleanKeysFix,
			Cause: fmt.Sprintf("the %s %.60q has %s", fieldNames[field], text, decoration),
		})
	}
}
