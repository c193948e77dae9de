package each

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/period"
)

// adoptScope makes a call without --tz use the scope that its period already has in another zone,
// unless its own is in use too. Every scope in use has a record of its command.
func (f *eachFlags) adoptScope(ctx context.Context, store idem.Store) error {
	if !f.period.AnyZone {
		return nil
	}
	adopted, commands := f.Scope, idem.Key{Scope: kind.EachCommand, ID: period.Scope(f.jobName, "")}
	for rec, err := range store.Scan(ctx, idem.Query{Prefix: commands.String(), OmitValues: true}) {
		switch {
		case err != nil && rec.Key == (idem.Key{}):
			return err
		case rec.Key.ID == f.Scope:
			return nil
		case adopted == f.Scope && f.period.SamePeriod(f.Scope, rec.Key.ID):
			adopted = rec.Key.ID
		}
	}
	if _, end := period.OfKey(adopted, ""); !end.IsZero() && end.Before(f.period.End) && adopted != f.Scope {
		f.period.KeptUntil = f.period.KeptUntil.Add(end.Sub(f.period.End)) // its records expire earlier
	}
	f.Scope = adopted
	return nil
}
