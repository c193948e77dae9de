package proxy

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWildcardsArePathValues(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ pattern, target, want string }{
		{"POST /a/{id}/b", "/a/7/b", "7"},
		{"POST example.com/a/:id", "/a/x%2Fy", "x/y"},
		{"/a/:id(.:format)", "/a/7.json", "7.json"},
		{"/<int:id>/{other}", "/x/../7/8/", "7"},
		{"/<id>/{$}", "/7/", "7"},
		{"/a/{id...}", "/a/7/8", "7/8"},
		{"/a/{id...}", "/a", ""},
		{"/a/*id", "/a/7/8/", "7/8/"},
		{"/a/<path:id>", "/a/7/8", "7/8"},
		{"/a/%3Aid/*", "/a/:id/7", ""},
	} {
		got := "not matched"
		f := &forwarder{mux: http.NewServeMux()}
		h := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got = r.PathValue("id") })
		require.NoError(t, f.add(Route{Pattern: tt.pattern}, &protected{Handler: h}))
		f.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, tt.target, nil))
		require.Equal(t, tt.want, got, tt.pattern)
	}
}
