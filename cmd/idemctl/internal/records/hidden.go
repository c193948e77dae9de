package records

import (
	"context"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
)

// CountsHidden explains a count of records that exceeds what ls or purge has shown.
const CountsHidden = "The count of records includes hidden ones, which ls omits: the commands of batches, or the chunks of large results."

// hiddenScopes returns the scopes of this release's hidden records that belong to other records.
func hiddenScopes() []string { return append(kind.PerScope(), kind.HTTPChunk, kind.RunChunk) }

// HiddenScopes returns the scopes of the hidden records that belong to other records. It includes
// the chunks of a later release only if the reader has met them.
func (r *Reader) HiddenScopes() []string {
	scopes := hiddenScopes()
	for name := range r.kinds {
		if kind.IsPart(name) && !slices.Contains(scopes, name) {
			scopes = append(scopes, name)
		}
	}
	return scopes
}

// NoteHidden prints CountsHidden if the file has such a record. An error only costs the note.
func NoteHidden(ctx context.Context, a *app.App, path string) {
	config := a.BoltConfig()
	config.ReadOnly = true
	s, err := idem.OpenBoltStore(ctx, path, config)
	if err != nil {
		return
	}
	defer func() { _ = s.Close() }() // it has only read
	for _, scope := range hiddenScopes() {
		for rec, err := range s.Scan(ctx, idem.Query{Prefix: scope + "/", Expired: true, OmitValues: true}) {
			if err == nil && kind.Unlisted(rec.BuiltinKind()) {
				a.Note("%s", CountsHidden)
				return
			}
		}
	}
}
