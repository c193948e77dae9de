package idemhttp

import (
	"context"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/runes"
	"github.com/idembolt/idem/internal/protocol"
)

// matchesUnderGo126 is matches for the records of releases that took the names of parts from Go
// 1.26. It knew fewer letters, and had another rule for the names in a multipart body.
func (x *exchange) matchesUnderGo126(ctx context.Context, rec idem.Record, same func(idem.Parts) bool) bool {
	isMultipart := contentOf(x.r.Header).form == asMultipart
	isHashed := func(name string) bool { return strings.Contains(name, "sha256:") }
	if !isMultipart && !slices.ContainsFunc(rec.Fingerprint.Names(), isHashed) {
		return false
	}
	if isMultipart {
		x.body.naming = protocol.NamedByRFC2231
		defer func() { x.body.naming = protocol.NamedByRFC7578 }()
	}
	sameRenamed := func(form idem.Parts) bool { return same(namedByUnicode15(form)) }
	parts, _, err := x.comparedParts(ctx, x.r)
	return err == nil && sameRenamed(parts) || x.matches(ctx, rec, sameRenamed)
}

// namedByUnicode15 hashes the names that partName shows only because of a later letter or digit.
func namedByUnicode15(parts idem.Parts) idem.Parts {
	parts = slices.Clone(parts)
	for i, part := range parts {
		for _, prefix := range []string{"/", "field ", "part "} {
			name, found := strings.CutPrefix(part.Name, prefix)
			if found && isIdentifier(name, runes.Unicode17) && !isIdentifier(name, runes.Unicode15) {
				parts[i].Name = hashedName(prefix, name)
			}
		}
	}
	return parts
}
