package admin_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/selector"
)

func TestEveryServiceIsListedCompletely(t *testing.T) {
	t.Parallel()
	a := newAPI(t, admin.Config{})
	for release, service := range map[string]http.HandlerFunc{
		"this release": a.api.ServeHTTP,
		"release 5 rejects a pattern": func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.URL.Query().Get("scope"), "*") {
				http.Error(w, `{"error":{"code":"invalid_parameter","message":"invalid scope"}}`, http.StatusBadRequest)
				return
			}
			a.api.ServeHTTP(w, r)
		},
		"release 2 takes a list for one word": func(w http.ResponseWriter, r *http.Request) {
			form := r.URL.Query()
			if r.URL.Path == "/v1/records" && !form.Has("packed") {
				_, _ = io.WriteString(w, `{"records":[],"next":""}`)
				return
			}
			form.Del("scope")
			r.URL.RawQuery = strings.ReplaceAll(form.Encode(), "%2C", "-")
			a.api.ServeHTTP(w, r)
		},
	} {
		var probes atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("scope") == "*" {
				probes.Add(1)
			}
			service(w, r)
		}))
		t.Cleanup(server.Close)
		client, err := admin.Connect(t.Context(), server.Client(), server.URL)
		require.NoError(t, err)
		for query, want := range map[string]int{"state=failed,completed": 2, "kind=http,func": 3, "scope=*der&state=failed,interrupted": 1} {
			form, err := url.ParseQuery(query)
			require.NoError(t, err)
			s, err := selector.Parse(form)
			require.NoError(t, err)
			part, err := client.Search(t.Context(), idem.Query{}, admin.Filter{Matcher: s.At(client.Now(), 0)}, 10)
			require.NoError(t, err)
			require.Len(t, part.Found, want, "%s: %s", release, query)
		}
		require.EqualValues(t, 1, probes.Load(), release)
	}
}
