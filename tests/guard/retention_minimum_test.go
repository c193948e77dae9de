package guard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/table"
)

func TestEveryRetentionHasTheSameMinimum(t *testing.T) {
	t.Parallel()
	g := openTxGuard(t)
	states := fsm.Definition{Initial: "new", Transitions: map[string][]string{"new": {"paid"}, "paid": nil}}
	for name, give := range map[string]func(time.Duration) error{
		"call": func(d time.Duration) error {
			return errorOf(idem.Do(t.Context(), g, order, nil, returns(1, nil), idem.WithRetention(d)))
		},
		"table": func(d time.Duration) error { return errorOf(table.New[int](g.Store(), "rows", table.WithRetention(d))) },
		"fsm": func(d time.Duration) error {
			return errorOf(fsm.New(g.Store(), "orders", states, fsm.WithRetention(d)))
		},
		"inbox": func(d time.Duration) error { return errorOf(inbox.New(g, "queue", inbox.WithRetention(d))) },
		"intents": func(d time.Duration) error {
			return errorOf(idemhttp.NewIntents(g.Store(), "billing", idemhttp.WithIntentRetention(d)))
		},
	} {
		require.ErrorIs(t, give(idem.MinRetention-1), idem.ErrInvalidPolicy, name)
		require.NoError(t, give(idem.MinRetention), name)
	}
	require.NoError(t, errorOf(debounce.New(g.Store(), "clicks", time.Millisecond)), "an interval is no retention")
}

func errorOf[T any](_ T, err error) error { return err }
