package keylist

import (
	"io"

	"github.com/idembolt/idem"
)

// Twin is a row whose bytes spell one key in Options.Encoding and another in UTF-8.
type Twin struct {
	Line        int
	Key, InUTF8 idem.Key
}

// findTwin notes whether the current row, which has the given key, is a Twin.
func (p *parser) findTwin(key idem.Key, v *values) {
	id, tenant := v[fieldKey], v[fieldTenant]
	if other, ok := p.lines.InUTF8(id); ok {
		id = other
	}
	if other, ok := p.lines.InUTF8(tenant); ok {
		tenant = other
	}
	if id != v[fieldKey] || tenant != v[fieldTenant] {
		p.twin = Twin{Line: p.line, Key: key, InUTF8: p.keyOf(p.cleaned(id), p.cleaned(tenant))}
	}
}

// Twins calls each for every Twin. It reads the file again only if it has one.
func (f *File) Twins(from io.Reader, each func(Twin) error) error {
	if !f.hasTwins {
		return nil
	}
	p := &parser{Options: f.options}
	return f.reread(p, from, func(idem.Record) error {
		if p.twin.Line != p.line {
			return nil
		}
		return each(p.twin)
	})
}
