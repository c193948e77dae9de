package batch_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

func TestUnfinishedPeriodExpires(t *testing.T) {
	daily := idem.WithOncePer("day", time.UTC)
	for name, c := range map[string]struct {
		key, stored idem.Key
		opts        []idem.CallOption
		floored     bool
	}{
		"a period":        {idem.Key{Scope: "s", ID: "a"}, idem.Key{Scope: "s", ID: "a@2000-01-01@UTC"}, []idem.CallOption{daily}, false},
		"a spelled id":    {key: idem.Key{Scope: "s", ID: "a@2000-01-01@UTC"}, floored: true},
		"batch":           {idem.Key{Scope: "s", ID: "a"}, idem.Key{Scope: "s@2000-01-01@UTC", ID: "a"}, []idem.CallOption{daily}, false},
		"a spelled scope": {key: idem.Key{Scope: "s@2000-01-01@UTC", ID: "a"}, floored: true},
	} {
		t.Run(name, func(t *testing.T) {
			inNights(t, func(t *testing.T, n *nightly) {
				if c.floored {
					c.stored = c.key
				}
				check := func(stage string) {
					rec, err := n.guard.Store().Get(t.Context(), c.stored)
					assert.NoError(t, err, stage)
					assert.Equal(t, c.floored, time.Until(rec.ExpiresAt) > 3*day, stage)
				}
				work := func(context.Context, string) (int, error) {
					check("claimed")
					time.Sleep(time.Hour)
					check("renewed")
					return 0, idem.Unknown(errBusy)
				}
				for _, stage := range []string{"interrupted", "after it has blocked a call"} {
					var err error
					if c.stored.Scope != "s" {
						_, err = batch.Run(t.Context(), n.guard, c.key.Scope, []string{c.key.ID}, itself, work, batch.With(c.opts...), batch.With(idem.WithRetention(day)))
					} else {
						_, err = idem.Do(t.Context(), n.guard, c.key, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) { return work(ctx, "") }, c.opts...)
					}
					require.ErrorIs(t, err, idem.ErrInterrupted)
					check(stage)
				}
			})
		})
	}
}
