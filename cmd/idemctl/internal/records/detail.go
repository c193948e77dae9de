package records

import (
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/internal/inspect/kinds"
)

// KindNames are those of all kinds that the library and idemctl write.
func KindNames() []string { return append(kinds.Names(), runlog.Kind, runlog.OutputKind) }

// describe returns what the value of a record says, or nil if there is nothing to tell.
func describe(e *Entry, now time.Time) *kinds.Detail {
	if d := runlog.Describe(&e.Found); d != nil {
		return d
	}
	return kinds.Describe(&e.Found, now, e.Offset)
}
