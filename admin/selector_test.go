package admin_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/selector"
)

func TestListReportsIgnoredParameters(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	for query, want := range map[string][]any{
		"scope=order&limit=5&listed=true": {},
		"scoep=other&older=1h":            {"older", "scoep"},
	} {
		status, answer := a.call(t, http.MethodGet, "/v1/records?"+query, "")
		require.Equal(t, http.StatusOK, status, query)
		require.Equal(t, want, answer["ignored"], query)
		require.Len(t, keysOf(t, answer), 3, query)
	}
}

func TestListSelectsByKeyOrLabel(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	for text, want := range map[string]int{"order/": 3, "no+such+name": 0} {
		status, answer := a.call(t, http.MethodGet, "/v1/records?named="+text, "")
		require.Equal(t, http.StatusOK, status, text)
		require.Empty(t, answer["ignored"], text)
		require.Len(t, keysOf(t, answer), want, text)
	}
}

// TestListRejectsEmptyConditions excepts those that the response reports as ignored.
func TestListRejectsEmptyConditions(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	for _, c := range new(selector.Selector).All() {
		status, answer := a.call(t, http.MethodGet, "/v1/records?"+c.Name+"=", "")
		if slices.Contains([]string{"prefix", "id", "kind", "state"}, c.Name) {
			require.Equal(t, http.StatusOK, status, c.Name)
			require.Equal(t, []any{c.Name}, answer["ignored"])
			continue
		}
		require.Equal(t, http.StatusBadRequest, status, c.Name)
		require.Subset(t, answer["error"], map[string]any{"code": "invalid_parameter", "message": c.Name + " is empty: give it a value, or omit it"})
	}
	for _, query := range []string{"contains=100%", "scope=a;state=failed", "scope=a&scope=b", "state=faild"} {
		status, _ := a.call(t, http.MethodGet, "/v1/records?"+query, "")
		require.Equal(t, http.StatusBadRequest, status, query)
	}
}
