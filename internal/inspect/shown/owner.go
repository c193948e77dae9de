package shown

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/retry"
)

// Owner returns the owner of a record, or "" if the field holds write marks, which name nobody.
func Owner(rec *idem.Record) string {
	marks := retry.Marks(rec.Owner)
	if marked := marks.Include(marks); marked && kind.Passive(rec.BuiltinKind()) {
		return ""
	}
	return rec.Owner
}
