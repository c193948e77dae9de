package periodic

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
)

// Adopt makes a call without a zone use the scope that its period already has in another zone,
// unless its own is in use too. Every scope in use has the record of its batch.
func (c *Call) Adopt(ctx context.Context) error {
	if !c.Period.AnyZone {
		return nil
	}
	adopted, commands := c.Scope, idem.Key{Scope: kind.EachCommand, ID: period.Scope(c.Job, "")}
	for rec, err := range c.Store.Scan(ctx, idem.Query{Prefix: commands.String(), OmitValues: true}) {
		switch {
		case err != nil && rec.Key == (idem.Key{}):
			return err
		case rec.Key.ID == c.Scope:
			return nil
		case adopted == c.Scope && c.Period.SamePeriod(c.Scope, rec.Key.ID):
			adopted = rec.Key.ID
		}
	}
	if _, end := period.OfKey(adopted, ""); !end.IsZero() && end.Before(c.Period.End) && adopted != c.Scope {
		c.Period.KeptUntil = c.Period.KeptUntil.Add(end.Sub(c.Period.End)) // its records expire earlier
	}
	c.Scope = adopted
	return nil
}
