package idempg_test

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/readme"
)

// TestReadmeRowsAndStates runs the README's statements, in the way that it describes.
func TestReadmeRowsAndStates(t *testing.T) {
	needs.Markdown(t)
	_, section, _ := strings.Cut(readme.Text(t), "### Rows and states\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(section, -1)
	require.Len(t, blocks, 3)
	createTables, setStatus, setStock := blocks[0][1], blocks[1][1], blocks[2][1]

	schema := newSchema(t, sharedPool(t))
	pool, err := shared.server.connect("search_path=readme_shop")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = pool.Exec(t.Context(), "DROP SCHEMA IF EXISTS readme_shop CASCADE; CREATE SCHEMA readme_shop;"+createTables+
		"INSERT INTO orders (id) VALUES ('1042'), ('1043'); INSERT INTO stock (item, quantity) VALUES ('book', 10)")
	require.NoError(t, err)
	g := guardOn(t, open(t, pool, idempg.Config{Schema: schema}))

	errStale, errLater := errors.New("stale version"), errors.New("a later statement failed")
	for _, c := range []struct {
		name, key, order  string
		quantity, version int // as the caller read them
		failure, want     error
		left              int
	}{
		{"rollback", "a", "1042", 10, 1, errLater, errLater, 10},
		{"retry", "a", "1042", 10, 1, nil, nil, 9},
		{"duplicate without a record", "b", "1042", 9, 2, nil, nil, 9},
		{"stale version", "c", "1043", 10, 1, nil, errStale, 9},
		{"current version", "c", "1043", 9, 2, nil, nil, 8},
	} {
		key := idem.Key{Scope: "pay", ID: c.key}
		_, err := idempg.DoTx(t.Context(), g, key, nil, func(ctx context.Context, tx pgx.Tx) (bool, error) {
			paid, err := tx.Exec(ctx, setStatus, c.order)
			if err != nil || paid.RowsAffected() == 0 {
				return false, err
			}
			taken, err := tx.Exec(ctx, setStock, c.quantity-1, "book", c.version)
			if err != nil {
				return false, err
			}
			if taken.RowsAffected() == 0 {
				return false, errStale
			}
			return true, c.failure
		})
		require.ErrorIs(t, err, c.want, c.name)
		var left int
		require.NoError(t, pool.QueryRow(t.Context(), "SELECT quantity FROM stock").Scan(&left))
		require.Equal(t, c.left, left, c.name)
	}
}
