package tests

import (
	"context"
	"database/sql"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
	"github.com/idembolt/idem/internal/testkit/txwrites"
)

func TestWritesInTransactions(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		g := host(t)
		txwrites.Check(t, g.Store(), func(ctx context.Context, id string, fn func(context.Context, idem.Store) error) error {
			_, err := idemsql.DoTx(ctx, g, d.DB, keyOf(id), nil, func(ctx context.Context, _ *sql.Tx) (int, error) { return 0, fn(ctx, nil) })
			return err
		})
	})
}
