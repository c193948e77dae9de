package idempg_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/brokertest"
)

func TestInnerOutcomes(t *testing.T) {
	l := newLedger(t)
	in := newInbox(t, l.Store().(*idempg.Store), 0)
	brokertest.InnerOutcomes(t, map[string]brokertest.Outer{
		"Inbox": func(ctx context.Context, id string, work brokertest.Work) error {
			_, err := in.Handle(ctx, id, func(ctx context.Context, _ pgx.Tx) error { return work(ctx) })
			return err
		},
		"DoTx": func(ctx context.Context, id string, work brokertest.Work) error {
			fn := func(ctx context.Context, _ pgx.Tx) (int, error) { return 0, work(ctx) }
			_, err := idempg.DoTx(ctx, l.Guard, idem.Key{Scope: "order", ID: id}, nil, fn)
			return err
		},
	})
}
