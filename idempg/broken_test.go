package idempg_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
)

func TestBrokenConnectionToTheDatabaseReleasesTheKey(t *testing.T) {
	schema := newSchema(t, sharedPool(t))
	p, pool := newProxy(t, shared.server)
	store := open(t, pool, idempg.Config{Schema: schema})
	g, now := guardOn(t, store), store.Now()

	p.cutAt("cut-write", false)
	_, err := store.Create(t.Context(), idem.Record{
		Key: idem.Key{Scope: "cut", ID: "cut-write"}, State: idem.Completed, Kind: "test", Attempt: 1,
		CreatedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	})
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	require.Equal(t, idem.OutcomeNothing, idem.Classify(err))

	key := idem.Key{Scope: "cut", ID: "tx"}
	p.cutAt("cut-statement", true)
	_, err = idempg.DoTx(t.Context(), g, key, nil, func(ctx context.Context, tx pgx.Tx) (int, error) {
		_, err := tx.Exec(ctx, "SELECT $1::text", "cut-statement")
		return 0, err
	})
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	_, err = store.Get(t.Context(), key)
	require.ErrorIs(t, err, idem.ErrNotFound)
}
