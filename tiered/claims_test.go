package tiered

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/token"
)

func TestOnlyRunningAttemptsAreRemembered(t *testing.T) {
	store, err := New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.NewMemoryStore(idem.MemoryConfig{}), Config{})
	require.NoError(t, err)

	tokens, err := token.New(store, "form")
	require.NoError(t, err)
	_, err = tokens.Issue(t.Context(), "")
	require.NoError(t, err)
	intents, err := idemhttp.NewIntents(store, "intents")
	require.NoError(t, err)
	_, err = intents.Begin(t.Context(), "top-up")
	require.NoError(t, err)
	require.Empty(t, store.claims.versions)

	guard, err := idem.New(store)
	require.NoError(t, err)
	running, err := idem.Do(t.Context(), guard, idem.Key{Scope: "work", ID: "1"}, nil,
		func(context.Context, *idem.Attempt) (int, error) { return len(store.claims.versions), nil }, idem.WithKind("token"))
	require.NoError(t, err)
	require.NoError(t, guard.Close())
	require.Equal(t, 1, running.Value)
	require.Empty(t, store.claims.versions)
}
