package records

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestNotFoundSuggestsTheDetour(t *testing.T) {
	t.Parallel()
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	for _, key := range []idem.Key{{Scope: "stripe", ID: "y"}, {Scope: "detour:stripe", ID: "x"}} {
		_, err := idem.Do(t.Context(), g, key, "", func(context.Context, *idem.Attempt) (int, error) { return 1, nil })
		require.NoError(t, err)
	}
	require.ErrorContains(t, NotFound(t.Context(), g.Store(), idem.Key{Scope: "stripe", ID: "x"}), `nearest: "detour:stripe/x"`)
}
