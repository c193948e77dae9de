package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/outbox"
)

func TestRetryAllKeepsCommitOrder(t *testing.T) {
	ctx, server := t.Context(), startPostgres(t)
	db := server + "idem"
	run(t, 0, db, "run", "--key", "create-the-store", "--", "true")
	pool, err := pgxpool.New(ctx, strings.TrimSuffix(server, "&schema="))
	require.NoError(t, err)
	defer pool.Close()
	store, err := idempg.Open(ctx, pool, idempg.Config{})
	require.NoError(t, err)
	defer func() { require.NoError(t, store.Close()) }()
	o, err := idempg.NewOutbox(store)
	require.NoError(t, err)

	var ids []string
	var events []outbox.Event
	for i := 300; i > 0; i-- { // more than the first page, against the order of the ids
		id := fmt.Sprintf("e-%04d", i)
		ids = append(ids, id)
		events = append(events, outbox.Event{ID: id, AggregateType: "order", AggregateID: "1", Type: "changed"})
	}
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return o.Append(ctx, tx, events...) }))
	_, err = pool.Exec(ctx, "UPDATE idem.outbox SET parked_at = clock_timestamp()")
	require.NoError(t, err)

	require.Contains(t, run(t, 1, db, "export"), "cannot hold the events")
	require.Contains(t, run(t, 0, db, "export", "--records-only", "--with-secret"), "omits the events")

	for _, want := range []string{"Requeued 300 events", "No events are parked"} {
		require.Contains(t, run(t, 0, db, "outbox", "retry", "--all"), want)
		require.Equal(t, ids, strings.Fields(run(t, 0, db, "outbox", "ls", "--limit", "0", "-o", "name")))
	}
}
