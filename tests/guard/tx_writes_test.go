package guard_test

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/testkit/txwrites"
	"github.com/idembolt/idem/table"
)

func TestWritesInTransactions(t *testing.T) {
	t.Parallel()
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	doTx := func(ctx context.Context, id string, fn func(context.Context, idem.Store) error) error {
		_, err := idem.DoTx(ctx, g, idem.Key{Scope: "order", ID: id}, nil, func(ctx context.Context, tx *idem.Tx) (int, error) {
			return 0, fn(ctx, tx.Records())
		})
		return err
	}
	t.Run("DoTx", func(t *testing.T) { txwrites.Check(t, g.Store(), doTx) })
	t.Run("DoTx and another store", func(t *testing.T) {
		txwrites.Check(t, idem.NewMemoryStore(idem.MemoryConfig{}), func(ctx context.Context, id string, fn func(context.Context, idem.Store) error) error {
			return doTx(ctx, id, func(ctx context.Context, _ idem.Store) error { return fn(ctx, nil) })
		})
	})
	t.Run("inbox", func(t *testing.T) {
		messages, err := inbox.New(g, "queue")
		require.NoError(t, err)
		txwrites.Check(t, g.Store(), func(ctx context.Context, id string, fn func(context.Context, idem.Store) error) error {
			_, err := messages.Handle(ctx, id, func(ctx context.Context, tx *idem.Tx) error { return fn(ctx, tx.Records()) })
			return err
		})
	})
	t.Run("nested transactions", func(t *testing.T) {
		stock, err := table.New[int](g.Store(), "nested")
		require.NoError(t, err)
		insert := func(ctx context.Context, s idem.Store) error {
			_, err := stock.On(s).Insert(ctx, "book", 1)
			return err
		}
		file, err := g.BoltStore()
		require.NoError(t, err)
		require.NoError(t, doTx(t.Context(), "outer", func(ctx context.Context, outer idem.Store) error {
			err := file.Update(ctx, func(tx *idem.Tx) error { return insert(ctx, tx.Records()) })
			require.ErrorIs(t, err, idem.ErrInvalidInput, "Update commits by itself")
			later := make(chan context.Context, 1)
			require.NoError(t, doTx(ctx, "inner", func(ctx context.Context, _ idem.Store) error {
				later <- context.WithoutCancel(ctx)
				require.ErrorIs(t, insert(ctx, outer), idem.ErrInvalidInput)
				return nil
			}))
			ofInner := <-later
			require.ErrorIs(t, insert(ofInner, file), idem.ErrInvalidInput, "the outer transaction still runs")
			return insert(ofInner, outer)
		}))
	})
}
