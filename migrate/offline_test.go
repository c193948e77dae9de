package migrate_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/outbox"
)

func TestInboxIsNeverStranded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testInboxIsNeverStranded) // each switch waits for other guards to notice
}

func testInboxIsNeverStranded(t *testing.T) {
	deliver := func(store idem.Store, id string) inbox.Outcome {
		t.Helper()
		g, err := idem.New(store)
		require.NoError(t, err)
		in, err := inbox.New(g, "orders")
		require.NoError(t, err)
		outcome, err := in.Handle(t.Context(), id, func(context.Context, *idem.Tx) error { return nil })
		require.NoError(t, err)
		require.NoError(t, g.Close())
		return outcome
	}
	from, to := file(t), file(t)
	early := move(t, from, to)
	require.Equal(t, inbox.Handled, deliver(from, "1"))
	require.ErrorIs(t, early.Switch(t.Context()), idem.ErrNoTransactions)
	_, err := migrate.Move(t.Context(), from, to)
	require.ErrorIs(t, err, idem.ErrNoTransactions)
	require.Equal(t, inbox.Handled, deliver(from, "2"), "the previous release still works")

	require.NoError(t, migrate.Offline(t.Context(), from, to, nil))
	require.Equal(t, inbox.Duplicate, deliver(to, "1"))
	require.Equal(t, inbox.Handled, deliver(to, "3"))
	require.NoError(t, migrate.Offline(t.Context(), to, from, nil))
	require.Equal(t, inbox.Duplicate, deliver(from, "3"))
}

func TestOfflineAcceptsAPublishedOutbox(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"outbox", "mail.relay"} {
		synctest.Test(t, func(t *testing.T) {
			from, ok := file(t).(*idem.BoltStore)
			require.True(t, ok)
			to := file(t)
			update := func(fn func(*idem.Tx) error) { require.NoError(t, from.Update(t.Context(), fn)) }
			events, err := outbox.New(from, outbox.WithBucket(name))
			require.NoError(t, err)
			update(func(tx *idem.Tx) error {
				return events.Append(tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "Paid"})
			})
			require.ErrorContains(t, migrate.Offline(t.Context(), from, to, nil), `bucket "`+name+`"`)

			publishAtSecondAttempt(t, events)
			_, err = migrate.Move(t.Context(), from, to)
			require.ErrorContains(t, err, name+".relay", "a running service needs its transactions")

			state := []byte("state")
			update(func(tx *idem.Tx) error { return tx.Bucket("own.relay").Put(state, []byte("on")) })
			require.ErrorContains(t, migrate.Offline(t.Context(), from, to, nil), `bucket "own.relay"`)
			update(func(tx *idem.Tx) error { return tx.Bucket("own.relay").Delete(state) })
			require.NoError(t, migrate.Offline(t.Context(), from, to, nil))
		})
	}
}

// publishAtSecondAttempt runs a relay until it has published one event, whose first attempt fails.
func publishAtSecondAttempt(t *testing.T, events *outbox.Outbox) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	failed := false
	relay, err := outbox.NewRelay(events, func(context.Context, outbox.Event) error {
		if !failed {
			failed = true
			return errors.New("connection refused")
		}
		stop()
		return nil
	})
	require.NoError(t, err)
	require.NoError(t, relay.Run(ctx))
}
