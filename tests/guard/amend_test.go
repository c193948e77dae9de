package guard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/private"
)

func TestRenewalSparesChunksOnlyIfAsked(t *testing.T) {
	t.Parallel()
	type renewal func(context.Context, *idem.Guard, idem.Record) error
	byTool := func(amend func(context.Context, idem.Store, idem.Record, func(*idem.Record) bool) (idem.Record, error)) renewal {
		return func(ctx context.Context, g *idem.Guard, rec idem.Record) error {
			_, err := amend(ctx, g.Store(), rec, func(next *idem.Record) bool {
				return next.Retain(time.Now().Add(monthWithSlack))
			})
			return err
		}
	}
	byCall := func(r private.Rules) renewal {
		return func(ctx context.Context, g *idem.Guard, rec idem.Record) error {
			_, err := idem.Do(ctx, g, rec.Key, nil, mustNotRun[map[string]int](t), private.With(r))
			return err
		}
	}
	for name, c := range map[string]struct {
		renew  renewal
		spares bool
	}{
		"Amend":              {byTool(idem.Internal.Amend), false},
		"AmendRecordOnly":    {byTool(idem.Internal.AmendRecordOnly), true},
		"a call":             {byCall(private.Rules{}), false},
		"a record-only call": {byCall(private.Rules{Retention: rules.Retention{RecordOnly: true}}), true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := memoryGuard(t, idem.WithKind(kind.Run), idem.WithRetention(month), idem.WithSlidingRetention())
				rec := planted(t, g.Store(), func(r *idem.Record) { r.Kind, r.Value = kind.Run, []byte(`{"stored":1}`) })
				chunk := rec
				chunk.Kind, chunk.Key = kind.RunChunk, idem.Key{Scope: kind.RunChunk, ID: kind.PartTag(rec.Key.String()) + "0"}
				_, err := g.Store().Create(t.Context(), chunk)
				require.NoError(t, err)

				require.NoError(t, c.renew(t.Context(), g, rec))
				require.Equal(t, monthWithSlack, time.Until(listedRecord(t, g).ExpiresAt))
				after, err := g.Store().Get(t.Context(), chunk.Key)
				require.NoError(t, err)
				require.Equal(t, c.spares, after.ExpiresAt.Equal(chunk.ExpiresAt))
			})
		})
	}
}
