package admin_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// TestOlderServiceCannotWiden searches through a service that ignores most conditions.
func TestOlderServiceCannotWiden(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	call(t, a.guard, "order:eu", "2", nil)
	older := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		form := r.URL.Query()
		for _, name := range []string{"scope", "match", "older_than", "since", "expires_within", "failing_for", "error", "contains", "listed"} {
			form.Del(name)
		}
		r.URL.RawQuery = form.Encode()
		a.api.ServeHTTP(w, r)
	}))
	t.Cleanup(older.Close)
	client, err := admin.Connect(t.Context(), older.Client(), older.URL)
	require.NoError(t, err)
	for query, want := range map[string][]string{
		"scope=order:eu":              {"order:eu/2"},
		"scope=order&prefix=order:eu": nil,
		"match=*/3":                   {"order/3"},
		"older_than=1h":               nil,
		"since=2999-01-01":            nil,
		"expires_within=1s":           nil,
		"failing_for=1h":              nil,
		"error=not+answer":            {"order/2"},
		"scope=order&contains=made":   {"order/1", "order/3"},
		"contains=:eu":                {"order:eu/2"},
		"kind=http,run":               nil,
	} {
		form, err := url.ParseQuery(query)
		require.NoError(t, err)
		s, err := selector.Parse(form)
		require.NoError(t, err)
		filter := s.At(client.Now(), 0)
		var keys []string
		for q := (idem.Query{OmitValues: true}); ; {
			part, err := client.Search(t.Context(), q, filter, 1)
			require.NoError(t, err)
			for _, found := range part.Found {
				require.Nil(t, found.Value, query)
				keys = append(keys, found.Key.String())
			}
			if q.After = part.Next; q.After == "" {
				break
			}
		}
		require.Equal(t, want, keys, query)
	}
}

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
	for _, query := range []string{"contains=100%", "scope=a;state=failed", "scope=a&scope=b"} {
		status, _ := a.call(t, http.MethodGet, "/v1/records?"+query, "")
		require.Equal(t, http.StatusBadRequest, status, query)
	}
}
