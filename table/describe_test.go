package table_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/table"
)

func TestDescribeReadsRowsAndTheirIndex(t *testing.T) {
	t.Parallel()
	type account struct{ Mail string }
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	accounts, err := table.New[account](store, "accounts", table.WithUnique("mail", func(a account) string { return a.Mail }))
	require.NoError(t, err)
	row, err := accounts.Insert(t.Context(), "a-1", account{"ada@example.com"})
	require.NoError(t, err)

	key := idem.Key{Scope: "accounts", ID: "a-1"}
	found := make(map[string]table.Status)
	for rec, err := range store.Scan(t.Context(), idem.Query{Prefix: "accounts"}) {
		require.NoError(t, err)
		found[rec.Kind], err = table.Describe(rec)
		require.NoError(t, err)
		rec.Value = []byte(`{"pending":7}`)
		_, err = table.Describe(rec)
		require.ErrorIs(t, err, idem.ErrUndecodable)
	}
	require.Equal(t, map[string]table.Status{
		"table":        {Row: key, Version: row.Version, Value: []byte(`{"Mail":"ada@example.com"}`)},
		"table.unique": {Row: key, Column: "mail"},
	}, found)

	inserting, err := table.Describe(idem.Record{Key: key, Kind: "table", Value: []byte(`{"pending":"9f2c"}`)})
	require.NoError(t, err)
	require.Equal(t, table.Status{Row: key, Pending: true}, inserting)
	_, err = table.Describe(idem.Record{Key: key, Kind: "func"})
	require.ErrorIs(t, err, table.ErrForeign)
}
