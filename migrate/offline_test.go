package migrate_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/migrate"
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
