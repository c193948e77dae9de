package batch

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/schedule/periodic"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// enterPeriod applies idem.WithOncePer to the scope, and waits for the batch of another period. It
// returns the context for the items. Unless it fails, the caller must call leave.
func (b *batch[T, R]) enterPeriod(running context.Context) (_ context.Context, leave func(), err error) {
	turn, store := b.terms.Turn, b.guard.Store()
	if turn == nil {
		return running, func() {}, nil
	}
	c := &periodic.Call{
		Store: store, Turns: bulk.On(store), Period: turn.Current, Job: b.scope, Scope: period.Scope(b.scope, turn.Name),
		Kind: b.terms.Kind, Retention: b.terms.Retention, Wait: idem.UntilDeadline,
	}
	if turn.Limited {
		c.Wait = b.terms.Wait
	}
	switch err = (idem.Key{Scope: c.Scope, ID: "id"}).Validate(); {
	case err != nil:
	case b.DryRun || b.Limit == 0 || !turn.Calendar():
		err = c.Adopt(b.starting)
	default:
		err, b.period = c.Enter(b.starting), c
	}
	if err != nil {
		return nil, nil, err
	}
	b.scope, b.Wait = c.Scope, max(0, b.Wait-c.Waited)
	running, end := turn.Enter(running)
	return running, func() { end(); b.period.Leave() }, nil
}
