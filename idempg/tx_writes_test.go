package idempg_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/txwrites"
)

func TestWritesInTransactions(t *testing.T) {
	pool := sharedPool(t)
	store := open(t, pool, idempg.Config{Schema: newSchema(t, pool)})
	t.Run("DoTx", func(t *testing.T) {
		g := guardOn(t, store)
		txwrites.Check(t, store, func(ctx context.Context, id string, fn func(context.Context, idem.Store) error) error {
			_, err := idempg.DoTx(ctx, g, idem.Key{Scope: "order", ID: id}, nil, func(ctx context.Context, _ pgx.Tx) (int, error) {
				return 0, fn(ctx, nil)
			})
			return err
		})
	})
	t.Run("inbox", func(t *testing.T) {
		messages, err := idempg.NewInbox(store, "queue", 0)
		require.NoError(t, err)
		txwrites.Check(t, store, func(ctx context.Context, id string, fn func(context.Context, idem.Store) error) error {
			_, err := messages.Handle(ctx, id, func(ctx context.Context, _ pgx.Tx) error { return fn(ctx, nil) })
			return err
		})
	})
}
