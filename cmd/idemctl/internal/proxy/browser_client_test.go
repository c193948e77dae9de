//go:build unix

package proxy

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/jsclient"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestBrowserClientReadsEveryErrorFormat(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	formats := map[string][]idemhttp.Option{"idemhttp": nil}
	for _, name := range ErrorFormats() {
		formats[name] = []idemhttp.Option{idemhttp.WithProblem((&Config{ErrorFormat: name}).writeProblem())}
	}
	for name, opts := range formats {
		t.Run(name, func(t *testing.T) {
			g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return jsclient.Scope, nil }, opts...)
			require.NoError(t, err)
			server := httptest.NewServer(protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if err := jsclient.Work(r.Context()); err != nil {
					idemhttp.Fail(r.Context(), err)
					w.WriteHeader(http.StatusBadRequest)
				}
			})))
			defer server.Close()
			jsclient.Check(t, g, server.URL)
		})
	}
}
