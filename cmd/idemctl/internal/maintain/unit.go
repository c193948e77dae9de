package maintain

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/chunks"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/table"
)

// role is the place of a record in its unit. A unit is a record, its owner, together with its parts: chunks and unique entries.
type role uint8

const (
	roleOwner role = 1 << iota
	roleChunk
	roleUnique
	anyRole = roleOwner | roleChunk | roleUnique
)

// partOf returns the role of a record and, unless it is an owner, the name of its unit.
func partOf(rec *idem.Record) (role, string) {
	if idem.IsPart(rec.BuiltinKind()) {
		if tag, _, ok := chunks.Owner(rec.Key); ok {
			return roleChunk, tag
		}
	}
	if row, ok := rowOf(rec); ok {
		return roleUnique, chunks.Tag(row)
	}
	return roleOwner, ""
}

func roleOf(rec *idem.Record) role {
	r, _ := partOf(rec)
	return r
}

func unitOf(rec *idem.Record) string {
	if r, name := partOf(rec); r != roleOwner {
		return name
	}
	return chunks.Tag(rec.Key)
}

// rowOf returns the row that a unique entry names.
func rowOf(rec *idem.Record) (idem.Key, bool) {
	if rec.BuiltinKind() != kind.TableUnique {
		return idem.Key{}, false
	}
	status, err := table.Describe(*rec)
	return status.Row, err == nil
}
