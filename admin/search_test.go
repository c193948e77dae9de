package admin_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// TestSearch finds the same in the service and from afar: one record of three, and what was passed over.
func TestSearch(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	c, err := admin.Connect(t.Context(), a.Client(), a.URL+"/admin")
	require.NoError(t, err)
	near, err := selector.Search(t.Context(), shown.NewJudge(a.guard.Store()), idem.Query{}, selector.InStates("interrupted"), 10)
	require.NoError(t, err)
	far, err := admin.Internal.Searcher(c).Search(t.Context(), idem.Query{}, selector.InStates("interrupted"), 10)
	require.NoError(t, err)
	for _, part := range []selector.Part{near, far} {
		require.Len(t, part.Found, 1)
		require.Equal(t, "order/2", part.Found[0].Key.String())
		require.Equal(t, "interrupted", part.Found[0].State)
		require.Equal(t, map[string]int{"completed": 2, "interrupted": 1}, part.Seen)
		require.Equal(t, map[string]int{"func": 3}, part.Kinds)
		require.Empty(t, part.Next)
	}
	first, err := admin.Internal.Searcher(c).Search(t.Context(), idem.Query{}, selector.InStates("completed"), 1)
	require.NoError(t, err)
	require.Equal(t, "order/1", first.Next)
	rest, err := admin.Internal.Searcher(c).Search(t.Context(), idem.Query{After: first.Next}, selector.InStates("completed"), 10)
	require.NoError(t, err)
	require.Equal(t, "order/3", rest.Found[0].Key.String())
	none, err := admin.Internal.Searcher(c).Search(t.Context(), idem.Query{}, selector.OfKind("http"), 10)
	require.NoError(t, err)
	require.Empty(t, none.Found)
}
