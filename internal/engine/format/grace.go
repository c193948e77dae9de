package format

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
)

// Grace configures the grace period of an opening.
type Grace struct {
	// Period is as configured: 0 means Default, and negative means none.
	Period time.Duration
	// Default comes with Probation, see clock.Role.
	Default, Probation time.Duration
	// Observe gives a visitor the grace period that the service would have if it started now.
	Observe bool
}

// Role returns the role of an opening that has read s. One that only predicts what the service will do assumes the period that the
// service last had.
func (s *Stored) Role(g Grace, visitor, readOnly bool) clock.Role {
	role := clock.Role{Grace: g.Period, Visitor: visitor, Observes: g.Observe}
	if g.Period != 0 {
		return role
	}
	role.Grace, role.Probation = g.Default, g.Probation
	if g.Observe || readOnly && !visitor {
		role.Grace = cmp.Or(s.Grace, g.Default)
	}
	return role
}

// Encode returns the value of MetaGrace, which is nil for the default.
func (g Grace) Encode() []byte {
	if g.Period == 0 {
		return nil
	}
	return binary.BigEndian.AppendUint64(nil, uint64(g.Period))
}
