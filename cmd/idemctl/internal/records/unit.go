package records

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/table"
)

// Role is the place of a record in its unit. A unit is a record, its owner, together with its parts: chunks and unique entries.
type Role uint8

// The roles are bits, so that a Role can also be a set of them.
const (
	RoleOwner Role = 1 << iota
	RoleChunk
	RoleUnique
	AnyRole = RoleOwner | RoleChunk | RoleUnique
)

// PartOf returns the role of a record and, unless it is an owner, the name of its unit.
func PartOf(rec *idem.Record) (Role, string) {
	if kind.IsPart(rec.BuiltinKind()) {
		if tag, _, ok := result.ChunkOwner(rec.Key); ok {
			return RoleChunk, tag
		}
	}
	if row, ok := RowOf(rec); ok {
		return RoleUnique, result.ChunkTag(row)
	}
	return RoleOwner, ""
}

// RoleOf returns the role of a record.
func RoleOf(rec *idem.Record) Role {
	r, _ := PartOf(rec)
	return r
}

// UnitOf returns the name of the unit that a record belongs to.
func UnitOf(rec *idem.Record) string {
	if r, name := PartOf(rec); r != RoleOwner {
		return name
	}
	return result.ChunkTag(rec.Key)
}

// RowOf returns the row that a unique entry names.
func RowOf(rec *idem.Record) (idem.Key, bool) {
	if rec.BuiltinKind() != kind.TableUnique {
		return idem.Key{}, false
	}
	status, err := table.Describe(*rec)
	return status.Row, err == nil
}
