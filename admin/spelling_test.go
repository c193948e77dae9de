package admin_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/resolve"
)

func TestSpellings(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	for _, query := range []string{"state=Failed,+Interrupted", "id=2&kind=http,+func", "id=d4735e3a265e"} {
		_, answer := a.call(t, http.MethodGet, "/v1/records?"+query, "")
		require.Equal(t, []string{"order/2"}, keysOf(t, answer), query)
	}
	status, _ := a.call(t, http.MethodPost, "/v1/settle?key=order/2", `{"verdict":"Released","reason":"not charged"}`, "Content-Type", "application/json")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, resolve.ReleaseReason(t.Context(), a.guard.Store(), idem.Key{Scope: "order", ID: "2"}), "not charged")
}
